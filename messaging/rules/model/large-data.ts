/** Whether a config with large data fits into the messages of its rollout. Pure. */
import { formatCount } from '../../util/words.js';
import { QuorateError } from '../../wire/errors.js';
import { smallDocumentBytesMax } from '../../wire/kinds/document.js';
import type { Spec } from '../../wire/kinds/kind.js';
import type { Entity } from '../../wire/schemas/model.js';
import type { RolloutPlan } from '../../wire/schemas/stages.js';

/** Room for all that a message has besides its entity. */
const envelopeBytes = 4 * 1024;

const bytesOf = (value: unknown): number => Buffer.byteLength(JSON.stringify(value) ?? '');

/** Whether an entity or a patch has config data so large that two versions of it may not fit into one message. */
export const hasLargeData = (kind: string, spec: Spec | undefined): boolean =>
  kind === 'config' && bytesOf(spec?.['data']) > smallDocumentBytesMax;

/** A staged config holds its old data, its new data and the ids of its routers, and must reach them in one message. */
export function stagedSizeRefusal(
  { stages, writes }: RolloutPlan,
  configOf: (id: string) => Entity | undefined,
  payloadBytesMax: number,
): QuorateError | undefined {
  for (const { kind, id, patch, shared } of writes) {
    const held = shared ? configOf(id) : undefined;
    if (held === undefined || ![held.spec, patch.spec].some((spec) => hasLargeData(kind, spec))) continue;
    const next = { data: patch.spec?.['data'], routers: stages.slice(0, -1).flat() };
    const bytes = bytesOf({ ...held, spec: { ...held.spec, next } }) + envelopeBytes;
    if (bytes > payloadBytesMax)
      return new QuorateError(
        'invalid-request',
        `during this rollout, the config ${held.name} would need messages of ${formatCount(bytes)} bytes, but NATS accepts ${formatCount(payloadBytesMax)}; nothing was changed`,
        'Raise `max_payload` of the NATS servers, or split the data into configs of several types.',
      );
  }
  return undefined;
}
