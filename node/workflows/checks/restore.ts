/** Checks of a file that is to replace the model. */

import { namesText } from '../../../messaging/rules/rollout/reports.js';
import { plural } from '../../../messaging/util/words.js';
import { formatPosition, relateTimelines } from '../../../messaging/wire/position.js';
import { rolloutsOf } from '../../../messaging/wire/schemas/status.js';
import { votersOf } from '../../raft/index.js';
import type { KindDifference } from '../../storage/types.js';
import { type Facts, heardOf, type RestoreAnswer, type RestoreFacts } from '../facts.js';
import { baselineCheck, blaming, bytes, type Check, fail, ok, warn } from './check.js';

/** Room is needed for the file itself, and for the copy of it that becomes the model. */
const copiesOfFile = 2;
const roomMinBytes = 64 << 20;

type WholeFile = Extract<RestoreFacts['file'], { type: 'whole' }>;

/** If the file is missing or incomplete, only `file-whole` reports that, and the other checks pass. */
function withFile(answer: (file: WholeFile, facts: Facts) => ReturnType<Check['answer']>): Check['answer'] {
  return (facts) =>
    facts.restore?.file.type === 'whole' ? answer(facts.restore.file, facts) : ok('there is no file to check');
}

export const fileWhole: Check = {
  name: 'file-whole',
  remedy: 'Send the file again: `quorate restore FILE`. Check it with `quorate snapshot inspect FILE`.',
  answer: ({ restore }) => {
    const file = restore?.file ?? { type: 'missing', reason: 'no controller was asked for it' };
    if (file.type === 'missing') return fail(`there is no file to restore: ${file.reason}`);
    const made = new Date(file.createdAt).toISOString();
    return ok(`the file is complete: cluster ${file.cluster}, written ${made}, at ${formatPosition(file.position)}`);
  },
};

/** Prevents the restore of an empty file over a full model, a known way to lose all data. */
export const fileHasContent: Check = {
  name: 'file-has-content',
  remedy: 'Choose another file. If you want an empty model, delete the entities instead.',
  answer: withFile((file) => {
    const entities = Object.values(file.countByKind).reduce((sum, each) => sum + each, 0);
    return entities === 0
      ? fail('the file contains no entities')
      : ok(`the file contains ${plural(entities, 'entity')}`);
  }),
};

export const fileOfThisCluster: Check = {
  name: 'file-of-this-cluster',
  remedy: 'Check that this is the right file.',
  answer: withFile((file, facts) => {
    if (file.clusterId !== facts.clusterId)
      return warn(
        `it was written by another cluster: ${file.cluster} (cluster id ${file.clusterId}); the routers of that cluster will follow this one, and its controllers stand aside for good if it has the same name, but only once they hear this one`,
      );
    const { timeline } = file.position;
    const other = facts.heard
      .flatMap(({ status }) => (status.clusterId === facts.clusterId ? (status.position?.timeline ?? []) : []))
      .find((held) => relateTimelines(held, timeline) === 'conflict');
    return other === undefined
      ? ok('it was written by this cluster')
      : warn(
          `it is on the timeline ${timeline.id}, this cluster on ${other.id}, and both have epoch ${other.epoch}: the history of the cluster has diverged`,
        );
  }),
};

export const membersReachable: Check = {
  name: 'members-reachable',
  remedy: 'Check again in a moment.',
  answer: ({ restore, configuration }) => {
    const members = restore?.members ?? [];
    const away = members.filter(({ answer }) => answer === null);
    const voters = votersOf(configuration);
    const answering = voters.filter((id) => members.some((each) => each.id === id && each.answer !== null));
    const named = away.map(({ id, reason }) => `${id} (${reason})`).join(', ');
    if (answering.length * 2 <= voters.length)
      return blaming(
        away.map(({ id }) => id),
        fail(`too few voters answer; unreachable: ${named}`),
      );
    return away.length === 0
      ? ok(members.length === 1 ? 'the only member answers' : `all ${members.length} members answer`)
      : warn(`unreachable: ${named}`, 'You can continue: a member gets the restored model when it returns.');
  },
};

export const restoreUnderstood = baselineCheck('restore-understood');

export const contentsUnderstood: Check = {
  name: 'contents-understood',
  remedy:
    'Upgrade them to 0.13.0 or later. Or use `quorate apply -f FILE --prune`, which stores plain data for those that need it.',
  answer: withFile(({ contents }) => {
    if (contents === undefined) return ok('no config in the file has stored files');
    const { plainOnly } = contents;
    return plainOnly.length === 0
      ? ok('every known router can fetch the stored files of its configs')
      : fail(
          `${plural(plainOnly.length, 'router')} could not fetch the stored files of their configs (${namesText(plainOnly, plainOnly.length)})`,
        );
  }),
};

export const membersDiskSpace: Check = {
  name: 'members-disk-space',
  remedy: 'Free or add space on the disks of their data directories.',
  answer: (facts, { parameters }) => {
    if (parameters.workflow !== 'restore') return ok('nothing to restore');
    const short = answering(facts.restore).flatMap(({ id, answer }) => {
      // Any member may have to write one of the two backups.
      const wanted = parameters.sizeBytes * copiesOfFile + answer.modelBytes + roomMinBytes - answer.receivedBytes;
      return answer.diskFreeBytes >= wanted
        ? []
        : [`${id} has ${bytes(answer.diskFreeBytes)} free of ${bytes(wanted)} needed`];
    });
    return short.length === 0
      ? ok('all members that answer have enough disk space')
      : fail(`not enough disk space: ${short.join(', ')}`);
  },
};

const journalCleared =
  'the journal is cleared, so earlier changes cannot be undone and their request ids are forgotten';

export const whatIsLost: Check = {
  name: 'what-is-lost',
  remedy: 'The current model is backed up first; `quorate snapshot create` makes another copy.',
  answer: (facts, subject) =>
    withFile(({ differences }) => {
      const rollouts = rolloutsOf(heardOf(facts, facts.leader.id)?.status);
      const ended = rollouts.map(({ title }) => `; the running rollout of ${title} ends`).join('');
      const said = `${differences.length === 0 ? 'the file contains the same entities as the model' : inWords(differences)}${ended}; ${journalCleared}`;
      return differences.length === 0 && rollouts.length === 0 ? ok(said) : warn(said);
    })(facts, subject),
};

export const routersAffected: Check = {
  name: 'routers-affected',
  remedy:
    'A restore has no stages, and overrides a rollout policy. To take back only some changes, use `quorate model undo CHANGE` or `quorate apply -f FILE`.',
  answer: withFile(({ routers }) => {
    const part = (ids: readonly string[] = [], effect = '') =>
      ids.length === 0 ? [] : `${plural(ids.length, 'online router')} would ${effect} (${namesText(ids, ids.length)})`;
    const waiting = new Set(routers?.waiting);
    const parts = [
      part(routers?.stopped, 'stop serving'),
      part([...new Set(routers?.changed).difference(waiting)], 'get other configs at once'),
      part([...waiting], 'keep the present configs until the window opens, or until `quorate routers retry ID`'),
    ].flat();
    return parts.length === 0
      ? ok('no online router would stop serving, or have a config replaced')
      : warn(parts.join('; '));
  }),
};

/** Summarises the differences, for example `It changes 1 identity, 3 services; deletes 1 service`. */
function inWords(differences: readonly KindDifference[]): string {
  const part = (verb: string, of: 'added' | 'changed' | 'removed') => {
    const counts = differences.flatMap((each) => (each[of] === 0 ? [] : plural(each[of], each.kind)));
    return counts.length === 0 ? [] : `${verb} ${counts.join(', ')}`;
  };
  const text = [part('Restores', 'added'), part('changes', 'changed'), part('deletes', 'removed')].flat().join('; ');
  return text.startsWith('Restores') ? text : `It ${text}`;
}

function answering(restore: RestoreFacts | null): readonly { readonly id: string; readonly answer: RestoreAnswer }[] {
  return (restore?.members ?? []).flatMap(({ id, answer }) => (answer === null ? [] : [{ id, answer }]));
}
