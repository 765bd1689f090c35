/** The tables of docs/reference/limits.md, from the constants that enforce them. */

import { votersMax } from '../../../console/auth/folder/plan-file.js';
import { leafRoutersMax } from '../../../console/auth/operator/leaf.js';
import { revocationsMax } from '../../../console/auth/operator/revocations.js';
import { pastBytesMax, pastEventsMax } from '../../../console/inspect/events.js';
import * as shown from '../../../console/tui/state/limits.js';
import { routerLimits } from '../../../messaging/clients/router/limits.js';
import { contentsBytesMax, fileBytesMax, folderBytesMax, folderFilesMax } from '../../../messaging/contents/blocks.js';
import { folderDepthMax } from '../../../messaging/contents/file-names.js';
import { planBytesMax } from '../../../messaging/contents/stored-plan.js';
import { tagsMax, tagValueLengthMax } from '../../../messaging/rules/model/labels.js';
import { selectorTermsMax } from '../../../messaging/rules/model/selector.js';
import { messageBytesMax } from '../../../messaging/wire/change-message.js';
import { dataBytesMax, documentDepthMax, smallDocumentBytesMax } from '../../../messaging/wire/kinds/document.js';
import { roleAttributesMax, rolesMax } from '../../../messaging/wire/kinds/kind.js';
import { inspectionBytesMax, inspectionTimes } from '../../../messaging/wire/schemas/inspection.js';
import { configTypesReportedMax } from '../../../messaging/wire/schemas/rollout.js';
import { bakeMsMax } from '../../../messaging/wire/schemas/rollout-policy.js';
import { addressesMax, controllersMax } from '../../../messaging/wire/schemas/router.js';
import { stagesMax } from '../../../messaging/wire/schemas/stages.js';
import { waitingMax } from '../../../node/member/callers/proposals.js';
import { defaultCompaction, keptBytes } from '../../../node/member/disk/compaction.js';
import { divergencesMax } from '../../../node/model/divergences.js';
import { rangesKeptMin } from '../../../node/model/history.js';
import { journalIndexesMax } from '../../../node/model/journal.js';
import { operationsKeptMax } from '../../../node/model/operations.js';
import { defaultLimits } from '../../../node/raft/index.js';
import * as api from '../../../node/server/api/index.js';
import { perTurnMsMax } from '../../../node/server/api/replies.js';
import { configBytesInFlightMax } from '../../../node/server/changes/entity-writes.js';
import { statusBytesMax, statusesPerSecondMax } from '../../../node/server/cluster/watch/status-board.js';
import { peerLimits } from '../../../node/server/controller/index.js';
import { serviceLimits } from '../../../node/server/fleet/routers/limits.js';
import * as history from '../../../node/server/history/index.js';
import { pageBytesMax } from '../../../node/server/limits/answers.js';
import { connectionsMax } from '../../../node/server/observe/http.js';
import { votersSensibleMax } from '../../../node/workflows/checks/cluster.js';

const count = (value: number): string => value.toLocaleString('en-US');
const size = (bytes: number): string =>
  bytes < 2 ** 20 ? `${bytes / 1024} KiB` : `${Math.round(bytes / 2 ** 20)} MiB`;
const either = (items: number, bytes: number): string => `${count(items)} or ${size(bytes)}`;
const minutes = (ms: number): string => `${ms / 60_000} minutes`;
const pastEvents = history.historyLimitsDefault.eventsMax;

export const limitRows: readonly (readonly [resource: string, limit: string])[] = [
  [
    'voters',
    `${votersMax} in \`quorate deploy plan\`. The checks warn above ${votersSensibleMax}. For more replicas, add learners.`,
  ],
  ['members', `${controllersMax}, each with ${addressesMax} NATS addresses`],
  [
    'an entity',
    `${tagsMax} tags of ${count(tagValueLengthMax)} characters, ${roleAttributesMax} role attributes, and ${rolesMax} roles in each list of a policy`,
  ],
  [
    'the data of a config, and the schema of its type',
    `${size(dataBytesMax)} and ${size(smallDocumentBytesMax)} as JSON, nested ${documentDepthMax} deep`,
  ],
  ['a stored file', size(fileBytesMax)],
  [
    'a delivered folder',
    `${size(folderBytesMax)} in ${folderFilesMax.toLocaleString('en')} files, ${folderDepthMax} levels deep`,
  ],
  ['all stored files of a cluster', size(contentsBytesMax)],
  ['the terms of a selector', `${selectorTermsMax}`],
  ['config types that one router handles', `${configTypesReportedMax}`],
  ['the message of a change', `${messageBytesMax} bytes`],
  ['a rollout', `${stagesMax} stages, and a plan of ${size(planBytesMax)}, without stored files`],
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
  ['routers that a controller remembers', count(serviceLimits.routersMax)],
  [
    'one request that changes something',
    `${size(defaultLimits.proposalBytesMax)}, and ${size(defaultLimits.uncommittedBytesMax)} for all that are in flight`,
  ],
  [
    'data sent to routers',
    `${size(serviceLimits.syncBytesPerSecondMax)} per second from each controller. Syncs wait while ${size(serviceLimits.syncUnsentBytesMax)} have not reached the NATS server, and get \`overloaded\` after ${serviceLimits.syncWaitMsMax / 1000} s. For a higher total, add learners.`,
  ],
  [
    'the log',
    `${count(defaultCompaction.everyEntries + defaultCompaction.keepEntries)} entries by default. Regardless of \`--compact-keep\`, each time a running controller has applied ${size(keptBytes)}, it drops the entries before them.`,
  ],
  [
    'past events',
    `${count(pastEvents)} events and ${size(pastEvents * history.fileBytesPerEvent)}. A higher \`--history-max\` raises both. Up to ${count(history.waitingMax)} events or ${size(history.waitingBytesMax)} wait to be written.`,
  ],
];

type Rows = readonly (readonly [resource: string, limit: string, effect: string])[];
const changesBehind = either(routerLimits.iterationBehindMax, routerLimits.iterationBehindBytesMax);

export const clientLimitRows: Rows = [
  [
    'changes that a router receives after a gap',
    either(routerLimits.bufferedChangesMax, routerLimits.bufferedBytesMax),
    'The router drops them, and fetches them later.',
  ],
  ['changes that wait for a `changes()` loop', changesBehind, 'The iterator throws `overloaded`.'],
  [
    'changes that wait for the apply handler',
    changesBehind,
    'Only the newest version of each entity stays in the queue.',
  ],
  [
    'entities in a list of the console',
    either(shown.entitiesMax, shown.entityBytesMax),
    'The list says that it shows only the first ones.',
  ],
  [
    'events in the console',
    `${either(shown.eventsMax, shown.eventBytesMax)}, and ${either(shown.historyRowsMax, shown.eventBytesMax)} of history`,
    'The oldest are dropped. Writes and other events can each claim half of the room.',
  ],
  [
    'changes in the console',
    either(shown.changesMax, shown.changeBytesMax),
    'The list says that it shows only the newest.',
  ],
  [
    'past events in `quorate events`',
    either(pastEventsMax, pastBytesMax),
    'The command warns that it shows only the newest.',
  ],
];

export const rateLimitRows: Rows = [
  [
    'requests from one sender to one controller',
    `${count(api.requestsPerSecondMaxDefault)} a second (\`--requests-per-second\`)`,
    `up to ${count(api.refusalsPerSecondMax)} further requests a second are answered with \`overloaded\` and \`retryAfterMs\`; the rest are dropped`,
  ],
  [
    'API messages started in one turn',
    `${api.requestsPerTurnMax} messages, ${size(api.requestBytesPerTurnMax)} or ${perTurnMsMax} ms`,
    `further messages are queued. When the queue holds ${count(api.requestsMax)} messages (${count(api.requestsOfSenderMax)} per sender) or ${size(api.requestBytesWaitingMax)}, requests are refused with \`overloaded\``,
  ],
  [
    'requests in progress',
    `${count(api.requestsMax)}, or ${size(api.inFlightBytesMax)} together with the unsent answers`,
    '`overloaded`, except for `status.get`',
  ],
  [
    'time spent reading the model in one turn',
    `${perTurnMsMax} ms for the API and ${serviceLimits.perTurnMsMax} ms for routers; one page of a list ends at ${size(pageBytesMax)}`,
    `requests are queued, and the senders are served round-robin. The queue for routers holds up to ${count(serviceLimits.messagesWaitingMax)} messages or ${size(serviceLimits.messageBytesWaitingMax)}. Further messages are dropped and counted, and the routers send them again`,
  ],
  ['hellos and syncs of one router', `${serviceLimits.asksPerSecondMax} a second`, '`overloaded` with `retryAfterMs`'],
  [
    'models and parts that routers are loading',
    `${size(serviceLimits.loadsBytesMax)} of JSON in addition to the largest; shared entities count once`,
    `complete loads are dropped, then those without progress for ${minutes(serviceLimits.loadIdleMs)}. If that is not enough, a new load of several pages gets \`overloaded\`, and its router retries`,
  ],
  [
    'time between two pages of a load',
    minutes(serviceLimits.loadKeepMs),
    '`snapshot-required`; the router starts again',
  ],
  [
    'hellos, heartbeats and alerts received from one router',
    `${serviceLimits.tellsPerSecondMax} a second`,
    'dropped and counted',
  ],
  [
    "size of a router's message, and of a status",
    `${size(serviceLimits.messageBytesMax)} and ${size(statusBytesMax)}`,
    'a request gets `too-large`; other messages are dropped and counted',
  ],
  [
    'inspections of one site',
    `one in ${inspectionTimes.pauseMs / 1000} s, of at most ${size(inspectionBytesMax)}; the leader waits ${inspectionTimes.timeoutMs / 1000} s for it`,
    'a further request waits, and a longer answer is shortened. Without an answer, the last report is shown',
  ],
  ['statuses of one controller', `${statusesPerSecondMax} a second`, 'dropped and counted'],
  [
    'requests of one controller to another, except chunks of snapshots',
    `${peerLimits.perSecondMax} a second`,
    '`overloaded`',
  ],
];
