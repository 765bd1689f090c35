/** Waits for evidence that the services of a host work. */

import { createApiClient } from '../../../messaging/clients/api/client.js';
import { rulesOfStrangers } from '../../../messaging/clients/router/sync/greeting.js';
import { openConnection } from '../../../messaging/nats/connection.js';
import { ok, warn } from '../../../messaging/rules/operations/finding.js';
import { hasLogField } from '../../../messaging/util/log-line.js';
import { pollUntil } from '../../../messaging/util/poll.js';
import { QuorateError, toQuorateError } from '../../../messaging/wire/errors.js';
import type { Finding } from '../../../messaging/wire/schemas/operations.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import { subjectsOf } from '../../../messaging/wire/subjects.js';
import type { Bundle } from '../plan/bundle.js';
import { removeSetting } from './changes.js';
import * as at from './layout.js';
import { logOf, stopped, unitState, withLog } from './system.js';

const lookEveryMs = 300;
/** How long to wait for the statuses of the other controllers, which publish them once a second. */
const othersHeardMs = 2_000;

export interface Patience {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/**
 * Polls until `look` returns a value, and returns that value. Returns undefined on timeout.
 * @throws QuorateError `process-ended`, with the unit's log, if one of the units stops meanwhile.
 */
export async function whileRunning<T>(
  units: readonly string[],
  { timeoutMs, signal }: Patience,
  look: () => Promise<T | undefined> | T | undefined,
): Promise<T | undefined> {
  const started = units.map((unit) => ({ unit, first: unitState(unit) }));
  const lookAndCheck = async (): Promise<T | undefined> => {
    const found = await look();
    for (const { unit, first } of started) {
      const { isActive, invocation } = unitState(unit);
      if (!isActive || invocation !== first.invocation) throw stopped(unit, first);
    }
    return found;
  };
  return pollUntil(lookAndCheck, { timeoutMs, everyMs: lookEveryMs, signal });
}

export function silence(what: string, unit: string): QuorateError {
  return new QuorateError('timeout', what, { remedy: withLog(unit, '`quorate check nats` tests the connection.') });
}

/** Logs in to the host's own NATS server with the controller's key. */
async function connectAsController({ cluster, id, servers }: Bundle, patience: Patience) {
  let failure: QuorateError | undefined;
  const options = {
    servers: servers.slice(0, 1),
    name: `quorate deploy ${id}`,
    credsFile: at.credsFile,
    tls: { caFile: at.authorityFile },
    inbox: subjectsOf(cluster).inbox('controller', id),
  };
  const connection = await whileRunning([at.units.nats], patience, () =>
    openConnection(options).catch((error: unknown) => {
      failure = toQuorateError(error);
      if (failure.code === 'nats-refused')
        throw new QuorateError('nats-refused', `the NATS server of this host refuses the key of ${id}`, {
          remedy: `If \`quorate auth list\` shows it as revoked, this host needs a new bundle from \`quorate deploy add ADDRESS\`. Otherwise compare the clocks, and read \`journalctl --unit ${at.units.nats}\`.`,
          cause: failure,
        });
      if (failure.code !== 'nats-unreachable') throw failure;
      return undefined;
    }),
  );
  if (connection !== undefined) return connection;
  throw silence(failure?.message ?? 'the NATS server does not answer', at.units.nats);
}

export async function awaitController(bundle: Bundle, patience: Patience): Promise<Finding> {
  const { cluster, id, bootstrapExpect, firstStart } = bundle;
  const units = [at.units.nats, at.units.controller];
  const connection = await connectAsController(bundle, patience);
  try {
    const heard = new Map<string, NodeStatus>();
    createApiClient({ connection, cluster, from: id }).watchStatus((status) => heard.set(status.node, status));
    const isStarted = (): true | undefined => (heard.get(id)?.state ?? 'starting') !== 'starting' || undefined;
    if ((await whileRunning(units, patience, isStarted)) === undefined)
      throw silence(`${id} runs, but publishes no status`, at.units.controller);
    const hasLeft = (): true | undefined => heard.get(id)?.state !== 'blank' || undefined;
    await whileRunning(units, { ...patience, timeoutMs: othersHeardMs }, hasLeft);
    // If all expected founders are running, wait until they have formed the cluster.
    const isFounding = firstStart === undefined && heard.size >= (bootstrapExpect ?? Number.POSITIVE_INFINITY);
    if (isFounding) await whileRunning(units, patience, hasLeft);
    // The directory now holds the mode. If it is ever lost, the controller must not begin again with an empty model.
    if (firstStart === 'standalone' && hasLeft()) removeSetting(at.hostConfigPaths.controller, 'node.standalone');
    return controllerFinding(bundle, [...heard.values()]);
  } finally {
    await connection.close();
  }
}

/**
 * Evaluates the state of the installed controller from `heard`, the last status of each controller. This function is
 * pure.
 */
export function controllerFinding(
  { cluster, id, bootstrapExpect, firstStart }: Pick<Bundle, 'cluster' | 'id' | 'bootstrapExpect' | 'firstStart'>,
  heard: readonly Pick<NodeStatus, 'node' | 'state'>[],
): Finding {
  const check = 'controller';
  const state = heard.find(({ node }) => node === id)?.state;
  if (state === 'member') return ok(check, `${id} runs, and is a member of the cluster ${cluster}`);
  if (state === 'standalone') return ok(check, `${id} runs, and is standalone`);
  if (state !== 'blank' || firstStart === 'standalone')
    return warn(check, `${id} runs, and is ${state}`, '`quorate status` says what to do.');
  if (firstStart === 'restore' && heard.every((each) => each.state === 'blank'))
    return ok(check, `${id} runs, and waits for \`quorate bootstrap --recover-from FILE\``);
  if (bootstrapExpect === null || firstStart === 'restore')
    return heard.length > 1
      ? ok(check, `${id} runs, and is ready to be joined`)
      : warn(
          check,
          `${id} runs, but cannot reach any other controller`,
          '`quorate check nats` tests the routes between the hosts.',
        );
  if (heard.length < bootstrapExpect)
    return ok(
      check,
      `${id} runs, and waits for the other hosts: it sees ${heard.length} of ${bootstrapExpect} controllers`,
    );
  return warn(check, `${id} runs and can reach the others, but is still blank`, '`quorate status` says why.');
}

const adoptionRemedy =
  'Run `quorate routers adopt` on your machine. If the router has the only copy of the model, import that first.';

/** Whether a line of the router's log says that it does not follow the cluster that answers. */
const refusesCluster = (line: string): boolean =>
  hasLogField(line, 'code', 'router.timeline.conflict') ||
  (hasLogField(line, 'code', 'router.endpoints.refused') && [...rulesOfStrangers].some((rule) => line.includes(rule)));

/** Waits until the router has received the model. A router answers no requests, so this watches its log. */
export async function awaitRouter(id: string, patience: Patience, tell: (text: string) => void): Promise<Finding> {
  const unit = at.units.router;
  const state = unitState(unit);
  const waiting = `router ${id} reaches the cluster, but keeps the model of an earlier one until it is adopted`;
  let awaitsAdoption = false;
  const isLive = (): true | undefined => {
    const lines = logOf(state, 1_000).split('\n');
    if (lines.some((line) => hasLogField(line, 'phase', 'live'))) return true;
    if (!awaitsAdoption && lines.some(refusesCluster)) {
      awaitsAdoption = true;
      tell(`${waiting}. ${adoptionRemedy}`);
    }
    return undefined;
  };
  const isOld = Date.now() - state.startedAt > patience.timeoutMs;
  if (isOld && state.isActive)
    return ok('router', `router ${id} runs; \`quorate routers\` shows whether it is in sync`);
  if ((await whileRunning([unit], patience, isLive)) === undefined)
    throw awaitsAdoption
      ? new QuorateError('timeout', waiting, adoptionRemedy)
      : silence(`router ${id} runs, but has not received the model`, unit);
  return ok('router', `router ${id} runs, and has received the model`);
}
