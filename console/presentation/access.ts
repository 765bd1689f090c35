/** Words for what NATS permits an operator. */
import type { OperatorAccess } from '../../messaging/nats/credentials/permissions.js';
import { deployPrefix } from '../../messaging/wire/deploy-verbs.js';

/** `needs-key`: a user with a password or a token may write only on the subjects that commands use with a key. */
export type FoundAccess = OperatorAccess | 'needs-key';

export const mayOnlyRead = (access: FoundAccess): access is 'read-only' | 'needs-key' =>
  access === 'read-only' || access === 'needs-key';

export const accessText = (operator: string, access: FoundAccess): string =>
  access === 'needs-key'
    ? `${operator} may write only below \`${deployPrefix}\`, which needs a key`
    : `${operator} has ${access} access`;
