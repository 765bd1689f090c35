/** The tables of docs/reference/protocol.md, made from the schemas. */

import * as z from 'zod';
import { type Principal, permissionsOf, readOnlyVerbs } from '../../../messaging/nats/credentials/permissions.js';
import { listed } from '../../../messaging/util/words.js';
import { identifierPattern } from '../../../messaging/wire/identifiers.js';
import { kinds } from '../../../messaging/wire/kinds/index.js';
import { positionSchema, timelineSchema } from '../../../messaging/wire/position.js';
import { versionRangeSchema } from '../../../messaging/wire/protocol.js';
import {
  type ApiVerb,
  apiRequestSchema,
  apiResponseSchema,
  apiVerbs,
  subjectVerbOf,
} from '../../../messaging/wire/schemas/api.js';
import {
  changeCountSchema,
  pastChangeSchema,
  undoObstacleSchema,
  undoPlanSchema,
  undoStepSchema,
} from '../../../messaging/wire/schemas/changes.js';
import {
  broadcastSchema,
  partChangeSchema,
  partMessageSchema,
  partReplySchema,
} from '../../../messaging/wire/schemas/directed.js';
import { wireErrorSchema } from '../../../messaging/wire/schemas/error.js';
import {
  alertEventSchema,
  clusterEventSchema,
  clusterEventTypes,
  entityChangeEventSchema,
  routerEventSchema,
} from '../../../messaging/wire/schemas/events.js';
import {
  entityDraftSchema,
  entityPatchSchema,
  entitySchema,
  modelChangeSchema,
} from '../../../messaging/wire/schemas/model.js';
import {
  confirmedPlanSchema,
  findingSchema,
  impactSchema,
  operationPlanSchema,
  operationViewSchema,
  startParametersSchema,
  stepRecordSchema,
  workflowParametersSchema,
} from '../../../messaging/wire/schemas/operations.js';
import { appliedSchema, rejectionSchema } from '../../../messaging/wire/schemas/rollout.js';
import {
  endpointListSchema,
  endpointSchema,
  heartbeatSchema,
  helloReplySchema,
  helloRequestSchema,
  keepaliveSchema,
  routerAlertReplySchema,
  routerAlertSchema,
  routerDirectSchema,
  routerViewSchema,
  syncReplySchema,
  syncRequestSchema,
} from '../../../messaging/wire/schemas/router.js';
import {
  alarmSchema,
  configurationSchema,
  memberSchema,
  nodeStatusSchema,
  progressSchema,
} from '../../../messaging/wire/schemas/status.js';
import { subjectPatternsOf } from '../../../messaging/wire/subjects.js';

import { type NamedSchema, SchemaTables } from './schema-tables.js';

/** The types that have a section of their own, by their names in the source. */
const named = {
  timelineSchema: { title: 'Timeline', schema: timelineSchema },
  positionSchema: { title: 'Position', schema: positionSchema },
  versionRangeSchema: { title: 'Version range', schema: versionRangeSchema },
  wireErrorSchema: { title: 'Error', schema: wireErrorSchema },
  entitySchema: { title: 'Entity', schema: entitySchema },
  entityDraftSchema: { title: 'Entity draft', schema: entityDraftSchema },
  entityPatchSchema: { title: 'Entity patch', schema: entityPatchSchema },
  modelChangeSchema: { title: 'Model change', schema: modelChangeSchema },
  partChangeSchema: { title: 'Part change', schema: partChangeSchema },
  pastChangeSchema: { title: 'Past change', schema: pastChangeSchema },
  changeCountSchema: { title: 'Change count', schema: changeCountSchema },
  undoPlanSchema: { title: 'Undo plan', schema: undoPlanSchema },
  undoStepSchema: { title: 'Undo step', schema: undoStepSchema },
  undoObstacleSchema: { title: 'Undo obstacle', schema: undoObstacleSchema },
  endpointSchema: { title: 'Endpoint', schema: endpointSchema },
  endpointListSchema: { title: 'Endpoint list', schema: endpointListSchema },
  appliedSchema: { title: 'Applied', schema: appliedSchema },
  rejectionSchema: { title: 'Rejection', schema: rejectionSchema },
  routerViewSchema: { title: 'Router view', schema: routerViewSchema },
  nodeStatusSchema: { title: 'Status', schema: nodeStatusSchema },
  configurationSchema: { title: 'Configuration', schema: configurationSchema },
  progressSchema: { title: 'Progress', schema: progressSchema },
  memberSchema: { title: 'Member', schema: memberSchema },
  alarmSchema: { title: 'Alarm', schema: alarmSchema },
  confirmedPlanSchema: { title: 'Confirmed plan', schema: confirmedPlanSchema },
  workflowParametersSchema: { title: 'Workflow parameters', schema: workflowParametersSchema },
  findingSchema: { title: 'Finding', schema: findingSchema },
  impactSchema: { title: 'Impact', schema: impactSchema },
  stepRecordSchema: { title: 'Step record', schema: stepRecordSchema },
  operationViewSchema: { title: 'Operation', schema: operationViewSchema },
  operationPlanSchema: { title: 'Operation plan', schema: operationPlanSchema },
} as const satisfies Record<string, NamedSchema>;

/** Messages whose tables are placed individually in the text. */
const messages = {
  apiRequestSchema,
  apiResponseSchema,
  helloRequestSchema,
  helloReplySchema,
  heartbeatSchema,
  keepaliveSchema,
  syncRequestSchema,
  syncReplySchema,
  routerAlertSchema,
  routerAlertReplySchema,
  partMessageSchema,
  broadcastSchema,
  partReplySchema,
  routerDirectSchema,
  clusterEventSchema,
  routerEventSchema,
  entityChangeEventSchema,
  alertEventSchema,
} as const satisfies Record<string, z.ZodType>;

const fromRouters: readonly string[] = [
  'apiRequestSchema',
  'helloRequestSchema',
  'heartbeatSchema',
  'keepaliveSchema',
  'syncRequestSchema',
  'routerAlertSchema',
];

const ioOf = (source: string) =>
  fromRouters.includes(source) || /Draft|Patch|Parameters/.test(source) ? 'input' : 'output';
const definitionOf = (source: string): string => source.replace(/Schema$/, '');

const tables = new SchemaTables(named, identifierPattern.source);

/** Returns the table of a schema's output type, for use in other documents. */
export function tableOf(source: string, schema: z.ZodType): string {
  return table(source, schema, 'output');
}

function table(source: string, schema: z.ZodType, io: 'input' | 'output'): string {
  return tables.of(schema, source, io);
}

/** Adds a title. A table goes below the title, and a link goes on the same line. */
function titled(title: string, fields: string): string {
  return `${title}:${fields.includes('\n') ? '\n\n' : ' '}${fields}`;
}

// --------------------------------------------------------------------------------------------------------------- parts

const asked = { leader: '', any: ' Any member can answer.', node: ' Send it to a specific controller.' } as const;

function verbText(verb: ApiVerb): string {
  const { summary, to } = apiVerbs[verb];
  const subject = subjectVerbOf(verb);
  const via = subject === verb ? '' : ` Send it on the subject of \`${subject}\`, with its name in \`verb\`.`;
  return `${summary}${asked[to]}${via}${readOnlyVerbs.some((each) => each === subject) ? ' Read-only.' : ''}`;
}

export const protocolParts: Readonly<Record<string, () => string>> = {
  verbs: () =>
    Object.entries(apiVerbs)
      .map(([verb, { params, result }]) =>
        [
          `### ${verb}`,
          `${verbText(verb as ApiVerb)}`,
          params === startParametersSchema
            ? 'Parameters: [Workflow parameters](#workflow-parameters), and optionally `confirmed`, a [Confirmed plan](#confirmed-plan).'
            : titled('Parameters', table(`${verb}.params`, params, 'input')),
          titled('Result', table(`${verb}.result`, result, 'output')),
        ]
          .filter((part) => !part.endsWith(': No fields.'))
          .join('\n\n'),
      )
      .join('\n\n'),
  permissions: () => {
    const principals: readonly (readonly [string, Principal])[] = [
      ['controller `N`', { role: 'controller', name: 'N' }],
      ['router `R`', { role: 'router', name: 'R' }],
      ['router `R` whose key has the scope `own`', { role: 'router', name: 'R', scope: 'own' }],
      ['operator `O`', { role: 'operator', name: 'O', access: 'admin' }],
      ['read-only operator `O`', { role: 'operator', name: 'O', access: 'read-only' }],
      ['registrar', { role: 'registrar', name: 'registrar' }],
      ['router `R` with its one-time token', { role: 'enrolment', name: 'R' }],
    ];
    const listed = (subjects: readonly string[]): string => {
      const verbs = readOnlyVerbs.map((verb) => subjectPatternsOf('C').api('*', 'O', verb));
      const isReadOnly = verbs.every((each) => subjects.includes(each));
      const shown = isReadOnly
        ? ['quorate.C.api.*.O.VERB', ...subjects.filter((each) => !verbs.includes(each))]
        : subjects;
      return shown.map((each) => `\`${each}\``).join(', ');
    };
    return [
      '| role | publish | subscribe |',
      '| --- | --- | --- |',
      ...principals.map(([title, principal]) => {
        const { publish, subscribe } = permissionsOf('C', principal);
        return `| ${title} | ${listed(publish)} | ${listed(subscribe)} |`;
      }),
    ].join('\n');
  },
  types: () =>
    Object.entries(named)
      .map(([source, { title, schema }]) => `### ${title}\n\n${tables.named(schema, source, ioOf(source))}`)
      .join('\n\n'),
  'cluster event types': () => clusterEventTypes.map((type) => `\`${type}\``).join(', '),
  kinds: () =>
    kinds
      .map(({ kind, plural, summary, fields }) =>
        [
          `### ${kind}`,
          `${summary} In events, its \`entityType\` is \`${plural}\`.`,
          table(kind, z.object({ ...fields }), 'input'),
        ].join('\n\n'),
      )
      .join('\n\n'),
  ...Object.fromEntries(
    Object.entries(messages).map(([source, schema]) => [source, () => table(source, schema, ioOf(source))]),
  ),
};

/** A schema by its name in the source. */
export function schemaNamed(source: string): z.ZodType | undefined {
  const all: Readonly<Record<string, z.ZodType>> = {
    ...messages,
    ...Object.fromEntries(Object.entries(named).map(([name, { schema }]) => [name, schema])),
  };
  return all[source];
}

/** Names the schema of a message, and its top-level fields. Of a union, it names those of all variants. */
function fieldsSentence(source: string, schema: z.ZodType): string {
  const fieldsOf = (json: z.core.JSONSchema.BaseSchema): readonly string[] => [
    ...Object.keys(json.properties ?? {}),
    ...(json.anyOf ?? json.oneOf ?? json.allOf ?? []).flatMap(fieldsOf),
  ];
  const fields = new Set(fieldsOf(z.toJSONSchema(schema, { unrepresentable: 'any' })));
  return `The schema \`${definitionOf(source)}\` has ${listed([...fields].map((field) => `\`${field}\``))}.`;
}

/** What the page has in place of the tables that the schema file replaces. */
export const briefProtocolParts: Readonly<Record<string, () => string>> = {
  ...Object.fromEntries(
    Object.entries(messages).map(([source, schema]) => [source, () => fieldsSentence(source, schema)]),
  ),
  apiRequestSchema: () => table('apiRequestSchema', apiRequestSchema, 'input'),
  verbs: () =>
    Object.keys(apiVerbs)
      .map((verb) => `- \`${verb}\`: ${verbText(verb as ApiVerb)}`)
      .join('\n'),
  types: () =>
    `${Object.keys(named)
      .map((source) => `\`${definitionOf(source)}\``)
      .join(', ')}.`,
};

/** @param file the file that defines the named types, or empty for the same file */
export function jsonSchemaOf(source: string, schema: z.ZodType, io: 'input' | 'output', file = ''): object {
  const find = (matches: (each: NamedSchema) => boolean) =>
    Object.entries(named).find(([, each]) => matches(each))?.[0];
  const address = (name = '') => `${file}#/$defs/${definitionOf(name)}`;
  const known = find((each) => each.schema === schema);
  if (known !== undefined && (known !== source || file !== '')) return { $ref: address(known) };
  return tables.jsonSchema(schema, source, io, (title) => address(find((each) => each.title === title)));
}

export function protocolDefinitions(): Readonly<Record<string, object>> {
  const types = Object.entries(named).map(([source, { schema }]) => [source, schema] as const);
  return Object.fromEntries([
    ...[...Object.entries(messages), ...types].map(([source, schema]) => [
      definitionOf(source),
      jsonSchemaOf(source, schema, ioOf(source)),
    ]),
    ...Object.entries(apiVerbs).flatMap(([verb, { params, result }]) => [
      [`${verb}.params`, jsonSchemaOf(`${verb}.params`, params, 'input')],
      [`${verb}.result`, jsonSchemaOf(`${verb}.result`, result, 'output')],
    ]),
  ]);
}
