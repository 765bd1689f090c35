import { QuorateError } from '../../messaging/wire/errors.js';
import { type HashedModel, modelHashes } from '../../node/model/hash.js';
import type { ModelHash, PreparedHash } from '../../node/storage/model/hash-model.js';

/** Returns a `PreparedHash` for an in-memory model. It hashes synchronously in `begin`, without a thread. */
export function prepareAtOnce(model: HashedModel): PreparedHash {
  let settle: { resolve: (hash: ModelHash) => void; reject: (error: unknown) => void } | undefined;
  const result = new Promise<ModelHash>((resolve, reject) => {
    settle = { resolve, reject };
  });
  result.catch(() => undefined);
  return {
    begin() {
      const position = model.meta()?.position;
      if (position === undefined) settle?.reject(new QuorateError('not-a-member'));
      else settle?.resolve({ position, ...modelHashes(model) });
      return true;
    },
    abandon: () => settle?.reject(new QuorateError('timeout')),
    result,
  };
}
