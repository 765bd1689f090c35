/** The first table of docs/reference/limits.md, from the constants that enforce it. */
import { leafRoutersMax } from '../../../console/auth/operator/leaf.js';
import { revocationsMax } from '../../../console/auth/operator/revocations.js';
import { votersMax } from '../../../console/auth/plan-file.js';
import { tagsMax } from '../../../messaging/rules/model/labels.js';
import { messageBytesMax } from '../../../messaging/wire/change-message.js';
import { documentBytesMax, documentDepthMax } from '../../../messaging/wire/kinds/document.js';
import { configTypesReportedMax } from '../../../messaging/wire/schemas/rollout.js';
import { bakeMsMax } from '../../../messaging/wire/schemas/rollout-policy.js';
import { addressesMax, controllersMax } from '../../../messaging/wire/schemas/router.js';
import { planBytesMax, stagesMax } from '../../../messaging/wire/schemas/stages.js';
import { waitingMax } from '../../../node/member/callers/proposals.js';
import { divergencesMax } from '../../../node/model/divergences.js';
import { rangesKeptMin } from '../../../node/model/history.js';
import { journalIndexesMax } from '../../../node/model/journal.js';
import { operationsKeptMax } from '../../../node/model/operations.js';
import { configBytesInFlightMax } from '../../../node/server/changes/entity-writes.js';
import { connectionsMax } from '../../../node/server/observe/http.js';
import { votersSensibleMax } from '../../../node/workflows/checks/cluster.js';

const count = (value: number): string => value.toLocaleString('en-US');
const size = (bytes: number): string => (bytes < 2 ** 20 ? `${bytes / 1024} KiB` : `${bytes / 2 ** 20} MiB`);

export const limitRows: readonly (readonly [resource: string, limit: string])[] = [
  [
    'voters',
    `${votersMax} in \`quorate deploy plan\`. The checks warn above ${votersSensibleMax}. For more replicas, add learners.`,
  ],
  ['members', `${controllersMax}, each with ${addressesMax} NATS addresses`],
  ['tags of an entity', `${tagsMax}`],
  [
    'the data of a config, or the schema of its type',
    `${size(documentBytesMax)} as JSON, nested ${documentDepthMax} deep`,
  ],
  ['config types that one router handles', `${configTypesReportedMax}`],
  ['the message of a change', `${messageBytesMax} bytes`],
  ['a rollout', `${stagesMax} stages, and a plan of ${size(planBytesMax)}. A larger change goes in parts.`],
  ['the bake time of a policy', `${bakeMsMax / 3_600_000} hours`],
  [
    'writes in flight',
    `${count(waitingMax)}, with ${size(configBytesInFlightMax)} of configs, including their previous versions. Further writes get \`overloaded\`.`,
  ],
  [
    'changes that a router can catch up on',
    `The last ${count(journalIndexesMax)}, back to the newest [trimmed change](#the-journal). A router that is further behind fetches the whole model.`,
  ],
  ['leaderships whose changes a router can prove', `At least the last ${count(rangesKeptMin)} that changed an entity`],
  [
    'records behind the alarms about lost changes and differing routers',
    `${count(divergencesMax)} of each of four kinds. Only settled records are dropped.`,
  ],
  ['records of operations', `The last ${operationsKeptMax}`],
  ['routers of a leaf node', `${leafRoutersMax}`],
  ['revocations of an account', count(revocationsMax)],
  ['connections to the HTTP port', `${connectionsMax}. A further one closes the one that has been idle longest.`],
];
