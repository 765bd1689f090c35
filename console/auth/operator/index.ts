/**
 * Deployments in NATS's operator mode. The NATS servers trust one operator, and have no list of users. A user is a JWT
 * that is signed by the signing key of its role, and the account defines the permissions of each signing key. A user
 * can therefore be added without contacting a server. Only a revocation involves the servers: it is a new JWT of the
 * account, which is pushed to them over NATS (`push.ts`).
 */
export { createOperatorDeployment, type NewOperatorDeployment, setHosts } from './create.js';
export { isUnusedKey } from './host-conflicts.js';
export { addLeafPort, hostFolder, renewCertificates } from './host-folders.js';
export { deliverHosts, previewPlan } from './host-register.js';
export { addIdentity, controllerFiles, signIdentity } from './identities.js';
export { createLeaf, knownLeaf, leafOf } from './leaf.js';
export { linksToKeep } from './leaf-links.js';
export { operatorKeys, revokeAllBut, withServerRevocations } from './manager.js';
export { type FileText, type NatsHost, natsHostFiles, opensLeafPort } from './server-files.js';
