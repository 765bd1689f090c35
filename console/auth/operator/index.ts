/**
 * Deployments in NATS's operator mode. The NATS servers trust one operator, and hold no list of users: a user is a JWT, signed
 * by the signing key of its role, whose scope in the account holds the permissions. Adding a user therefore needs no server.
 * Only a revocation does: it is a new JWT of the account, which is pushed to the servers over NATS (`push.ts`).
 */
export { isOperatorMode } from '../deployment.js';
export { readAccount } from './account.js';
export { createOperatorDeployment, type NewOperatorDeployment, setHosts } from './create.js';
export { hostFolder, renewCertificates } from './host-folders.js';
export { addIdentity, controllerFiles, issueCreds, signIdentity } from './identities.js';
export { createLeaf, knownLeaf, leafFolder, leafOf, withLeaf } from './leaf.js';
export { push } from './push.js';
export { issueToken, revokeRouter, synchronise } from './routers.js';
export { type FileText, type NatsHost, natsHostFiles } from './server-files.js';
