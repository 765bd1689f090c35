/**
 * Runs the commands of a script against one build, and reduces each answer to what a script may rely on: the exit code and the
 * JSON. `replay.json` in the folder of the latest release holds its answers.
 */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { productDefaults } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { type FinishedProcess, runProcess } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

const files: Readonly<Record<string, string>> = {
  'two.yaml':
    'kind: service\nid: a\nname: Türöffner\n---\nkind: policy\nid: p\nname: p\nspec: { type: Dial, serviceRoles: ["@a"] }\n',
  'hex.yaml': 'kind: router\nid: hex\nname: hex\ntags: { a: x, b: y, c: z }\nspec: { cost: 0x10, disabled: True }\n',
  'nulls.yaml': 'kind: router\nid: hex\ntags: { a: NULL, b: Null, c: ~ }\n',
  'merge.yaml': '%YAML 1.1\n---\nkind: service\nid: m\nname: m\ntags: { <<: { site: bonn }, zone: west }\n',
  'one-line.json':
    '{"services":[{"name":"z"}],"configTypes":[{"name":"t","schema":{"required":["port","name","type","host"]}}]}',
  'routers.csv': 'name;cost;disabled\nedge-1;5;yes\n',
  'typed.yaml':
    'kind: configType\nname: port.v1\nspec: { schema: { properties: { port: { maximum: 65535 } } } }\n---\nkind: config\nname: port\nspec: { type: port.v1, data: { port: 80 } }\n',
  'quiet.yaml': 'logLevel: info\n',
  'typo.yaml': 'clustr: x\n',
};

interface Step {
  readonly line: string;
  /** The values depend on the moment, so only their types are compared. */
  readonly typesOnly?: true;
}

const script: readonly Step[] = [
  { line: 'model create service --id once --name once --request-id only-once' },
  { line: 'model create service --id once --name once --request-id only-once' },
  { line: 'model create service --id web --name web --tag site=berlin --set roleAttributes=[a,b]' },
  { line: 'model create service --name web' },
  { line: 'model create router --name r --set cost=70000' },
  { line: 'model create service' },
  { line: 'model update service web --name shop --tag site- --if-version 1' },
  { line: 'model update service shop --tag a=b --if-version 1' },
  { line: 'model get service absent' },
  { line: 'model create -f two.yaml' },
  { line: 'model delete service a --yes' },
  { line: 'model delete service shop' },
  { line: 'model delete service shop --yes' },
  { line: 'model create -f hex.yaml' },
  { line: 'model update -f nulls.yaml' },
  { line: 'model create -f merge.yaml' },
  { line: 'model list' },
  { line: 'model list policy' },
  { line: 'import one-line.json --dry-run' },
  { line: 'import routers.csv --kind router --yes' },
  { line: 'export --file model.json', typesOnly: true },
  { line: 'import model.json --dry-run', typesOnly: true },
  { line: 'members remove n1 --dry-run', typesOnly: true },
  { line: 'members join absent --yes' },
  { line: 'snapshot create --name kept', typesOnly: true },
  { line: 'restore kept.snapshot --node n1 --yes' },
  { line: 'operations', typesOnly: true },
  { line: 'status --config typo.yaml' },
  { line: 'status --no-such-flag' },
  { line: 'status', typesOnly: true },
  { line: 'members', typesOnly: true },
  { line: 'routers', typesOnly: true },
  { line: 'diff -f typed.yaml', typesOnly: true },
  { line: 'apply -f typed.yaml --applyset ports --dry-run', typesOnly: true },
  { line: 'apply -f typed.yaml --applyset ports --yes', typesOnly: true },
  { line: 'diff -f typed.yaml --applyset ports --prune', typesOnly: true },
  { line: 'model update config port --set data.port=70000' },
  { line: 'model get config port' },
  { line: 'context add other --cluster other', typesOnly: true },
  { line: 'model get policy p --config quiet.yaml --timeout 1s' },
];

export interface Answer {
  readonly line: string;
  readonly code: number | null;
  /** The documents on stdout, followed by the error on stderr. */
  readonly json: readonly unknown[];
}

/** Keys of times, positions and human-readable text, whose values may differ in any run or release. */
const freeKeys = /^(?:createdAt|updatedAt|tookMs|position|message|remedy|details|why|source|notes|warnings)$/;

function reduced(value: unknown, keepsValues: boolean): unknown {
  if (value === null) return null;
  if (Array.isArray(value)) return (keepsValues ? value : value.slice(0, 1)).map((each) => reduced(each, keepsValues));
  if (typeof value !== 'object') return keepsValues ? value : `<${typeof value}>`;
  const entries = Object.entries(value).map(([key, each]) => [key, reduced(each, keepsValues && !freeKeys.test(key))]);
  return Object.fromEntries(entries);
}

/** Parses consecutive JSON documents, each of which is either indented or on one line. */
function documentsIn(text: string): readonly unknown[] {
  return text.split(/^(?=\{)/m).flatMap((part) => (part.startsWith('{') ? [JSON.parse(part)] : []));
}

type Run = (args: readonly string[], options: { cwd: string; env: Record<string, string> }) => Promise<FinishedProcess>;

/** Runs a command of the program `main` as a process. */
export function processOf(main: string): Run {
  return (args, options) => runProcess(process.execPath, [main, ...args], options);
}

/**
 * Runs the script. `main` is the program for the controller, and `run` runs a command of the
 * same build.
 */
export async function replay(main: string, run: Run): Promise<readonly Answer[]> {
  // The status would otherwise depend on whether the first backup has been written.
  const launch = { main, env: { QUORATE_BACKUP_EVERY: 'off' } };
  const cluster = await startCluster({ name: 'default', controllers: 1, launch });
  const cwd = temporaryDirectory('replay');
  for (const [name, text] of Object.entries(files)) writeFileSync(path.join(cwd, name), text);
  const env = { ...productDefaults, QUORATE_NATS: cluster.natsUrl, QUORATE_AS: 'olga', XDG_CONFIG_HOME: cwd };
  const answers: Answer[] = [];
  for (const { line, typesOnly } of script) {
    const { code, stdout, stderr } = await run([...line.split(' '), '--json'], { cwd, env });
    const json = [...documentsIn(stdout), ...documentsIn(stderr)].map((each) => reduced(each, typesOnly !== true));
    answers.push({ line, code, json });
  }
  await cluster.end();
  return answers;
}

/** The places at which `now` lacks something of `released`. New keys are allowed, and null may become a value of any type. */
export function* differences(released: unknown, now: unknown, at: string): Generator<string> {
  if (released === null || (now === null && typeof released === 'string' && released.startsWith('<'))) return;
  if (typeof released !== 'object' || typeof now !== 'object' || now === null) {
    if (released !== now) yield `${at}: was ${JSON.stringify(released)}, is ${JSON.stringify(now)}`;
    return;
  }
  // Tags are data, so an additional one is a difference too.
  if (at.endsWith('.tags') && Object.keys(now).length !== Object.keys(released).length)
    yield `${at}: was ${JSON.stringify(released)}, is ${JSON.stringify(now)}`;
  for (const [key, value] of Object.entries(released)) yield* differences(value, Reflect.get(now, key), `${at}.${key}`);
}
