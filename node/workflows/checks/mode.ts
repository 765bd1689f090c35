/** Checks that run before a migration from a standalone controller to a cluster, and before a rollback. */

import { shellOption } from '../../../messaging/util/shell-word.js';
import { listed, plural, someNames } from '../../../messaging/util/words.js';
import type { IndexType } from '../../../messaging/wire/position.js';
import type { OperationParameters, WorkflowParameters } from '../../../messaging/wire/schemas/operations.js';
import { type Facts, type ModeFacts, rivalRemedy, statusFreshMs } from '../facts.js';
import { baselineCheck, bytes, type Check, fail, joinCommand, milliseconds, ok, warn } from './check.js';

/** Room is needed for the new copy of the model and for the backup, in addition to the current model. */
const copiesOfModel = 2;
const roomMinBytes = 64 << 20;
/** Message size that members need from NATS: see `candidate-max-payload`. */
const payloadBytesMin = 512 * 1024;
/** Limit on how far the clock may be behind the newest change, because timestamps must not go back. */
const clockBehindMaxMs = 1_000;
const clockOffsetWarnMs = 2_000;
const namedMax = 10;

function withMode(answer: (mode: ModeFacts, facts: Facts) => ReturnType<Check['answer']>): Check['answer'] {
  return (facts) => (facts.mode == null ? fail('the state of this controller is unknown') : answer(facts.mode, facts));
}

export const isStandalone: Check = {
  name: 'is-standalone',
  remedy: (subject) => `Nothing to migrate: it is in a cluster. Join others with \`${joinCommand(subject)}\`.`,
  answer: withMode(({ standalone }, { leader }) =>
    standalone ? ok(`${leader.id} is standalone`) : fail(`${leader.id} is a member of a cluster already`),
  ),
};

export const isCluster: Check = {
  name: 'is-cluster',
  remedy: 'Nothing to roll back: the controller is standalone.',
  answer: withMode(({ standalone }, { leader }) =>
    standalone ? fail(`${leader.id} is standalone already`) : ok(`${leader.id} leads a cluster`),
  ),
};

export const modelIntact: Check = {
  name: 'model-intact',
  remedy: 'Restore a backup first. To find the damage, stop the controller and run `quorate doctor --data-dir DIR`.',
  answer: withMode(({ problems, modelBytes }) => {
    if (problems === 'unknown') return fail('the model was not checked');
    return problems.length === 0 ? ok(`the model is undamaged (${bytes(modelBytes)})`) : fail(problems.join(' '));
  }),
};

export const diskSpace: Check = {
  name: 'mode-disk-space',
  remedy: 'Free or add space on the disk of its data directory.',
  answer: withMode(({ modelBytes, diskFreeBytes }) => {
    const wanted = modelBytes * copiesOfModel + roomMinBytes;
    const said = `${bytes(diskFreeBytes)} free, ${bytes(wanted)} needed`;
    return diskFreeBytes >= wanted ? ok(said) : fail(said);
  }),
};

/**
 * Checks the clock. A standalone controller has no members to compare its clock with, so the check uses the timestamp
 * of the model's newest change, and the statuses of any other controllers.
 */
export const clockRight: Check = {
  name: 'clock',
  remedy:
    'Synchronise the clock with NTP. If the clock is correct now and was ahead earlier, make any change to the model.',
  answer: withMode(({ newestChangeAt }, { now, heard, leader }) => {
    if (newestChangeAt !== null && newestChangeAt - now > clockBehindMaxMs)
      return fail(`the clock is ${milliseconds(newestChangeAt - now)} behind the newest change of the model`);
    const others = heard.filter(({ status, ageMs }) => status.node !== leader.id && ageMs <= statusFreshMs);
    const off = others.filter(({ status, ageMs }) => Math.abs(now - ageMs - status.at) > clockOffsetWarnMs);
    if (off.length === 0) return ok('the clock is not behind the newest change');
    return warn(
      off
        .map(({ status, ageMs }) => `it differs by ${milliseconds(now - ageMs - status.at)} from ${status.node}`)
        .join(', '),
    );
  }),
};

export const clusterIdFree: Check = {
  name: 'cluster-id-free',
  remedy:
    'Nothing of the other controllers is migrated, so save their models first: `quorate snapshot save FILE --node ID`. Then stop them. To join one later, make it blank with `quorate reset --data-dir DIR`.',
  answer: (facts) => {
    const { heard, clusterId, cluster, leader, mode } = facts;
    // Ignore members of this controller's own new cluster, so that the remedy does not advise resetting them.
    const isFellow = (id: string): boolean => mode?.standalone === false && id === clusterId;
    const others = heard.filter(
      ({ status, ageMs }) =>
        status.node !== leader.id &&
        status.clusterId !== null &&
        !isFellow(status.clusterId) &&
        ageMs <= statusFreshMs &&
        status.state !== 'removed',
    );
    if (others.length === 0) return ok(`no other controller uses the name ${cluster}`);
    const named = others.map(({ status }) => {
      const which = status.clusterId === clusterId ? 'the same cluster id' : `cluster id ${status.clusterId}`;
      return `${status.node} (${status.state}, ${which})`;
    });
    return fail(
      `other controllers use the name ${cluster}: ${named.join(', ')}`,
      rivalRemedy(facts, others[0]?.status.clusterId),
    );
  },
};

export const natsAllows: Check = {
  name: 'nats-allows-member',
  remedy:
    'Grant its NATS user the subjects that docs/reference/protocol.md lists for a controller, and set max_payload to at least 524288 bytes.',
  answer: withMode(({ deniedSubjects, maxPayloadBytes }) => {
    if (deniedSubjects === 'unknown') return fail('the subjects were not tested');
    if (deniedSubjects.length > 0) return fail(`NATS does not allow ${deniedSubjects.join(', ')}`);
    if (maxPayloadBytes < payloadBytesMin) return fail(`NATS accepts messages of up to ${bytes(maxPayloadBytes)}`);
    return ok(`all subjects are allowed, and messages of up to ${bytes(maxPayloadBytes)}`);
  }),
};

function routersUnderstand(indexType: IndexType): Check {
  const answer: Check['answer'] = ({ routers }, { parameters }) => {
    const leaveBehind = new Set(leftBehindBy(parameters));
    const unable = routers.filter(({ indexTypes }) => !(indexTypes ?? []).includes(indexType)).map(({ id }) => id);
    const unnamed = unable.filter((id) => !leaveBehind.has(id));
    if (unnamed.length > 0)
      return fail(
        `${plural(unnamed.length, 'connected router')} ${unnamed.length === 1 ? 'does' : 'do'} not report support for ${indexType} indexes: ${someNames(unnamed, namedMax)}`,
        `Upgrade them, or leave them behind: ${shellOption('leave-behind', unnamed.slice(0, namedMax).join(','))}. They are then refused until they are upgraded.`,
      );
    if (unable.length > 0) return warn(`left behind and refused from now on: ${unable.join(', ')}`);
    if (routers.length === 0) return ok('no router is connected');
    return ok(
      `${plural(routers.length, 'connected router')} ${routers.length === 1 ? 'supports' : 'support'} ${indexType} indexes`,
    );
  };
  return { name: `routers-understand-${indexType}`, remedy: 'Upgrade them, or name them with --leave-behind.', answer };
}

export function leftBehindBy(parameters: WorkflowParameters | OperationParameters): readonly string[] {
  return parameters.workflow === 'migrate' || parameters.workflow === 'rollback' ? parameters.leaveBehind : [];
}

export const routersUnderstandRaft = routersUnderstand('raft');
export const routersUnderstandLegacy = routersUnderstand('legacy');

export const routersOnline: Check = {
  name: 'routers-online',
  remedy: 'You can continue: they catch up when they return. One with an outdated client needs an upgrade then.',
  answer: ({ offlineRouters: ids = [] }) =>
    ids.length === 0
      ? ok('no router is offline')
      : warn(`${plural(ids.length, 'offline router')} could not be checked: ${listed(ids)}`),
};

export const migrationRollbackUnderstood = baselineCheck('rollback-understood');
export const migrationUnderstood = baselineCheck('migration-understood', 'all features are enabled');

/**
 * Warns about unreachable members. They do not block a rollback, because they learn of their removal from the remaining
 * controller's newer timeline when they return.
 */
export const othersReachable: Check = {
  name: 'others-reachable',
  remedy: 'You can continue: the rollback removes them too.',
  answer: (facts, { target }) => {
    const { voters, learners } = facts.configuration;
    const others = [...voters, ...learners].filter((id) => id !== target);
    const away = others.filter(
      (id) => id !== facts.leader.id && facts.progress.find((each) => each.id === id)?.active !== true,
    );
    if (others.length === 0) return ok('there are no other members');
    return away.length === 0 ? ok(`reachable: ${others.join(', ')}`) : warn(`unreachable: ${away.join(', ')}`);
  },
};

export const membersRemoved: Check = {
  name: 'members-removed',
  remedy:
    'To use them again after a new migration, make them blank with `quorate reset --data-dir DIR`, and join them.',
  answer: ({ configuration: { voters, learners } }, { target }) => {
    const others = [...voters, ...learners].filter((id) => id !== target);
    return others.length === 0 ? ok('no member is removed') : warn(`removed permanently: ${others.join(', ')}`);
  },
};
