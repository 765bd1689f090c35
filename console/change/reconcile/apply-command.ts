/**
 * Chooses the command id for the writes of `quorate apply`. A run that finishes an interrupted apply reuses its command
 * id, so that the history shows one entry and a single undo reverts both runs.
 *
 * No extra state is stored for this. The command's id is a UUID of version 8 (RFC 9562, section 5.8) that begins with a
 * hash of the input and ends with the number of planned writes, so the journal shows whether the last apply of this
 * input finished.
 */
import { createHash, randomInt } from 'node:crypto';
import type { ApiClient } from '../../../messaging/clients/api/client.js';
import { applyIdPrefix, newApplyId, parseApplyRequestId } from '../../../messaging/wire/identifiers.js';
import { byCodeUnit, canonicalJson } from '../../../messaging/wire/model/entity-hash.js';
import type { Manifest } from '../input/apply/manifests.js';
import type { ApplyOptions } from './apply-plan.js';
import { mayResume } from './continuation.js';
import type { WriteCommand } from './run-writes.js';
import type { Step } from './step.js';

export interface ApplyInput extends Pick<ApplyOptions, 'set' | 'prune' | 'only'> {
  readonly manifests: readonly Manifest[];
  readonly writes: readonly Step[];
}

export interface ApplyCommand extends WriteCommand {
  /** Number of changes that earlier runs have made under this command. */
  readonly written: number;
}

/**
 * A resumed run skips a random count of request numbers, up to this limit. An earlier run whose writes were all
 * rejected has used numbers that do not appear in the history.
 */
const skippedMax = 1_000_000;

export async function commandOfApply(client: ApiClient, input: ApplyInput): Promise<ApplyCommand> {
  const prefix = prefixOf(input);
  const [last] =
    input.writes.length > 0
      ? (await client.request('model.history', { requestIdPrefix: prefix, limit: 1 })).changes
      : [];
  if (last?.requestId.startsWith(prefix) === true) {
    const { id, planned, number: lastNumber } = parseApplyRequestId(last.requestId);
    const written = last.counts.reduce((sum, { count }) => sum + count, 0);
    // If the numbers do not add up, the apply was finished or undone, or the model has since changed in other ways.
    if (written + input.writes.length === planned && (await mayResume(client, input.writes, { completed: last, last })))
      return { id, numbersUsed: lastNumber + planned + randomInt(skippedMax), written };
  }
  return { id: newApplyId(prefix, input.writes.length), numbersUsed: 0, written: 0 };
}

/** The id prefix for this input. It does not depend on the order or the formatting of the files. */
export function prefixOf({ manifests, set, prune, only }: Omit<ApplyInput, 'writes'>): string {
  const hash = createHash('sha256').update(
    canonicalJson({ set, prune, ...(only && { only: only.toSorted(byCodeUnit) }) }),
  );
  const texts = manifests.map(({ kind, id, name, tags, spec, recordedRouters, routers = recordedRouters }) =>
    canonicalJson([kind, name, id, tags, spec, ...(routers === undefined ? [] : [routers])]),
  );
  for (const text of texts.sort()) hash.update(text);
  return applyIdPrefix(hash.digest('hex'));
}
