/** Deliberate faults in the code around Raft, which only whole controllers and routers show. See `../mutations.ts`. */
import type { Mutation } from '../mutations.js';

const mutations: readonly Omit<Mutation, 'profile'>[] = [
  {
    name: 'founding plan taken without a promise',
    file: 'node/server/start/bootstrap-expect.js',
    find: 'notes.notes().promisedPlan === plan.clusterId && ',
    replace: '',
    why: 'An emptied member and a late founder elect a leader that lacks all writes.',
  },
  {
    name: 'a cluster that was heard is forgotten',
    file: 'node/server/start/earlier-cluster.js',
    find: 'if (clusterId === null || node === this.#options.nodeId)',
    replace: 'if (true)',
    why: 'Spare machines form a second cluster while the first one restarts.',
  },
  {
    name: 'routers and backups are no sign of a cluster',
    file: 'node/server/start/earlier-cluster.js',
    find: 'if (this.sign === undefined && !this.#isOverruled)',
    replace: "if (this.sign === undefined && sign.includes('belonged'))",
    why: 'Controllers whose volumes are not mounted form an empty cluster.',
  },
  {
    name: 'routers follow any higher epoch',
    file: 'messaging/router/endpoints.js',
    find: 'list.succeeds?.includes(held.clusterId) ?? true',
    replace: 'true',
    why: 'Routers drop their model for that of another cluster.',
  },
  {
    name: 'routers of another cluster are outbid',
    file: 'node/server/leader/lost-history.js',
    find: 'if (witnesses.length > 0 && mayBegin)',
    replace: 'if (witnesses.push(...objections) > 0 && mayBegin)',
    why: 'An empty cluster begins a timeline above that of the routers.',
  },
  {
    name: 'routers that do not follow are not reported',
    file: 'node/server/leader/diverged-routers.js',
    find: 'if (first === undefined)',
    replace: 'if (true)',
    why: 'Routers get no changes, and the status does not say so.',
  },
  {
    name: 'one router begins a timeline',
    file: 'node/server/leader/lost-history.js',
    find: 'ofTimeline.length >= 2',
    replace: 'ofTimeline.length >= 1',
    why: 'A single faulty router makes all others reload.',
  },
  {
    name: 'a lost history erases the journal',
    file: 'node/server/leader/lost-history.js',
    find: "type: 'timeline.continue'",
    replace: "type: 'timeline.begin'",
    why: 'Request ids are forgotten, so a repeated write is judged anew.',
  },
  {
    name: 'entities of routers are not frozen',
    file: 'messaging/router/frozen.js',
    find: 'return Object.freeze(value);',
    replace: 'return value;',
    why: "A router's program changes the client's model.",
  },
  {
    name: 'files that were copied over are not noticed',
    file: 'node/storage/directory/origin.js',
    find: 'new WriteMark(dirname(path)).showsCopy(mark)',
    replace: 'false',
    why: 'A member that went back in time votes for one that lacks acknowledged writes.',
  },
  {
    name: 'retention counts backups of other clusters',
    file: 'node/server/backups/retention.js',
    find: 'manifest.meta.clusterId === clusterId',
    replace: 'true',
    why: 'An empty cluster rotates away the backups of the lost one.',
  },
  {
    name: 'contents of a repeated request are not compared',
    file: 'node/server/api/idempotency.js',
    find: 'canonicalJson(known.contents) !== canonicalJson(contents)',
    replace: 'false',
    why: 'The second of two writes with one request id is acknowledged, and never made.',
  },
  {
    name: 'an undo ignores later changes',
    file: 'node/server/api/undo.js',
    find: 'if (since !== undefined && (',
    replace: 'if (false && (',
    why: 'An undo overwrites an acknowledged update.',
  },
  {
    name: 'an undo takes requests with a similar id along',
    file: 'node/model/history.js',
    find: 'numberedUuid.exec(requestId)?.[1]',
    replace: '/^(.*)-\\d+$/.exec(requestId)?.[1]',
    why: 'Undoing `create-web-2` also undoes `create-web`.',
  },
];

export const fleetMutations: readonly Mutation[] = mutations.map((each) => ({ ...each, profile: 'fleet' }));
