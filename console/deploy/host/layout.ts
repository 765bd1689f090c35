/** The paths, users and unit names on a host. The units in `deploy/systemd` use the same paths and users. */
export const configFolder = '/etc/quorate';
export const authorityFile = `${configFolder}/ca.pem`;
/**
 * The folder for the controller's keys. The controller may write to it, because it stores its own key after a rotation.
 */
export const keysFolder = `${configFolder}/keys`;
export const credsFile = `${keysFolder}/controller.creds`;
export const natsFolder = `${configFolder}/nats`;
/** The operator's own settings of nats-server, which no installation overwrites. */
export const natsLocalFile = 'local.conf';
/** The keys that may sign the rules of this machine's agent. */
export const signersFile = `${configFolder}/rule-signers`;
/** Records which bundle was installed. */
export const recordFile = `${configFolder}/installed.json`;
/** The checksums of the generated files that installations have written. `deploy/ssh/host.sh` reads it too. */
export const writtenListFile = `${configFolder}/written.sha256`;
/** The connection settings and the read-only key with which root on the host looks at the cluster. */
export const clientConfigFile = `${configFolder}/client.yaml`;
export const clientCredsFile = `${configFolder}/client.creds`;
/** Holds the earlier files of the host until an upgrade or a renewal has succeeded. See `deploy/ssh/host.sh`. */
export const savedFolder = '/var/lib/quorate-deploy';
/** Exists until an upgrade is final or rolled back, and keeps the leader from raising feature gates. */
export const upgradePendingFile = `${configFolder}/upgrade-pending`;
export const dataFolder = '/var/lib/quorate';
/** Holds the data of earlier controllers. It is on their disk, so setting data aside needs no free space. */
export const dataAsideFolder = `${dataFolder}/set-aside`;
/** Holds their keys and settings, which only root may read. */
export const configAsideFolder = `${configFolder}/set-aside`;
export const natsStateFolder = '/var/lib/quorate-nats';
export const routerFolder = '/var/lib/quorate-router';
/** Where --archive puts Quorate on a host that lacks it. */
export const archiveFolder = '/opt/quorate';
export const unitFolder = '/etc/systemd/system';

export const agentDropInName = '20-agent.conf';

export const units = {
  nats: 'quorate-nats.service',
  controller: 'quorate-controller.service',
  router: 'quorate-router.service',
} as const;
export const users = { nats: 'quorate-nats', quorate: 'quorate' } as const;

/** Config files of the services on a host, as `quorate deploy` and the shipped units name them. */
export const hostConfigPaths = { controller: '/etc/quorate/quorate.yaml', router: '/etc/quorate/router.yaml' } as const;
