/**
 * Chooses the command under which an apply writes. A run that finishes an interrupted apply continues its command, so that the
 * history shows one entry and one undo takes both runs back.
 *
 * Nothing is stored for this. The command's id is a UUID of version 8 (RFC 9562, section 5.8) that begins with a hash of the
 * input and ends with the number of planned writes, so the journal shows whether the last apply of this input was finished.
 */
import { createHash, randomBytes, randomInt } from 'node:crypto';
import type { ApiClient } from '../../messaging/api-client.js';
import { canonicalJson } from '../../messaging/entity-hash.js';
import type { NodeStatus } from '../../messaging/schemas/status.js';
import type { ApplyOptions } from './apply-plan.js';
import type { Manifest } from './manifests.js';
import type { WriteCommand } from './run-writes.js';

export interface ApplyInput extends Pick<ApplyOptions, 'set' | 'prune'> {
  readonly manifests: readonly Manifest[];
  /** Number of writes in the plan. */
  readonly writes: number;
}

export interface ApplyCommand extends WriteCommand {
  /** Number of changes that earlier runs have made under this command. */
  readonly written: number;
}

const uuidLength = 36;
const totalDigits = 8;
/** A run that was only refused has used numbers which the history does not show, so each run skips a random amount. */
const skippedMax = 1_000_000;

export async function commandOfApply(
  client: ApiClient,
  leader: Pick<NodeStatus, 'gates'>,
  input: ApplyInput,
): Promise<ApplyCommand> {
  const prefix = prefixOf(input);
  const mayContinue = input.writes > 0 && leader.gates.includes('model-undo');
  const [last] = mayContinue
    ? (await client.request('model.history', { requestIdPrefix: prefix, limit: 1 })).changes
    : [];
  if (last?.requestId.startsWith(prefix) === true) {
    const id = last.requestId.slice(0, uuidLength);
    const written = last.counts.reduce((sum, { count }) => sum + count, 0);
    const planned = Number.parseInt(id.slice(-totalDigits), 16);
    const lastNumber = Number(last.requestId.slice(uuidLength + 1));
    // Any other number means that the apply was finished or undone, or that the model has changed in other ways since.
    if (written + input.writes === planned)
      return { id, numbersUsed: lastNumber + planned + randomInt(skippedMax), written };
  }
  const total = input.writes.toString(16).padStart(totalDigits, '0');
  return { id: `${prefix}${randomHex(3)}-8${randomHex(3)}-${randomHex(4)}${total}`, numbersUsed: 0, written: 0 };
}

/** Independent of the order and the formatting of the files. */
function prefixOf({ manifests, set, prune }: ApplyInput): string {
  const hash = createHash('sha256').update(canonicalJson({ set, prune }));
  const texts = manifests.map(({ kind, id, name, tags, spec }) => canonicalJson([kind, name, id, tags, spec]));
  for (const text of texts.sort()) hash.update(text);
  const digest = hash.digest('hex');
  return `${digest.slice(0, 8)}-${digest.slice(8, 12)}-8`;
}

function randomHex(digits: number): string {
  return randomBytes(digits).toString('hex').slice(0, digits);
}
