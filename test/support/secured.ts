/** A nats-server with the configuration that `quorate auth` writes, which accepts only known identities. */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type Deployment, withEnrolment, withIdentity } from '../../console/auth/folder/deployment.js';
import { AuthStore } from '../../console/auth/folder/store.js';
import { type ConnectionOptions, type NatsConnection, openConnection } from '../../messaging/nats/connection.js';
import type { Principal } from '../../messaging/nats/credentials/permissions.js';
import { asRecorded } from '../../messaging/rules/registers/key-register.js';
import { subjectsOf } from '../../messaging/wire/subjects.js';
import { toolPath } from './checkout.js';
import { reservePort } from './ports.js';
import { type RunningProcess, startProcess, tailOf } from './process.js';
import { temporaryDirectory } from './temporary-directory.js';
import { eventually } from './wait.js';

export interface SecuredServer {
  readonly url: string;
  readonly port: number;
  readonly process: RunningProcess;
  readonly store: AuthStore;
  /** Connection settings of an identity in `store`. */
  credentials(who: Pick<Principal, 'role' | 'name'>, cluster?: string): Omit<ConnectionOptions, 'name'>;
  connect(who: Pick<Principal, 'role' | 'name'>): Promise<NatsConnection>;
}

export interface SecuredOptions {
  readonly cluster: string;
  readonly identities: readonly Principal[];
  /** Another deployment on the same server, with its own account. */
  readonly beside?: { readonly cluster: string; readonly identities: readonly Principal[] };
}

/** Creates a folder of `quorate auth` with these identities. */
export async function makeStore(cluster: string, identities: readonly Principal[]): Promise<AuthStore> {
  const store = new AuthStore(path.join(temporaryDirectory('auth'), cluster));
  const now = Date.now();
  // Avoid the default port, because commands connect to the deployment's servers, and an unrelated server may listen
  // there.
  const port = await reservePort();
  store.create({ cluster, hosts: ['127.0.0.1'], port, reloadCommand: null, natsFolder: null, now });
  await store.change(now, (empty) => {
    let held: Deployment = empty;
    for (const who of identities) {
      const { role, name } = who;
      if (role === 'registrar') continue;
      if (role === 'enrolment') {
        const publicKey = store.newSeed('router', `token-${name}`);
        held = withEnrolment(held, { router: name, publicKey, expiresAt: now + 3_600_000 }, now);
        continue;
      }
      const access = who.role === 'operator' ? who.access : undefined;
      held = withIdentity(held, {
        role,
        name,
        ...asRecorded(access),
        publicKey: store.newSeed(role, name),
        createdAt: now,
      });
    }
    return held;
  });
  return store;
}

export async function startSecuredServer({ cluster, identities, beside }: SecuredOptions): Promise<SecuredServer> {
  const store = await makeStore(cluster, identities);
  const other = beside && (await makeStore(beside.cluster, beside.identities));
  const configuration = path.join(store.natsFolder, 'nats-server.conf');
  const made = readFileSync(configuration, 'utf8');
  // Use a free port, and add the account of the other deployment.
  const changed = made
    .replace(/^listen: .*$/m, `listen: "127.0.0.1:-1"\nports_file_dir: ${JSON.stringify(store.natsFolder)}`)
    .replace(
      /^accounts \{$/m,
      other === undefined
        ? '$&'
        : `$&\n  include ${path.relative(store.natsFolder, path.join(other.natsFolder, 'accounts.conf'))}`,
    );
  writeFileSync(configuration, changed);
  const running = await startProcess(toolPath('nats-server'), ['-c', configuration]);
  const portsFile = path.join(store.natsFolder, `nats-server_${running.pid}.ports`);
  const found = await eventually(() => readPorts(portsFile) ?? (running.isRunning() ? undefined : 'ended'), {
    what: 'nats-server to listen',
    show: () => tailOf(running.logs()),
  });
  if (found === 'ended') throw new Error(`nats-server did not start:\n${tailOf(running.logs())}`);
  const port = Number(new URL(found).port);
  const url = `tls://127.0.0.1:${port}`;
  const credentials = ({ role, name }: Pick<Principal, 'role' | 'name'>, of = cluster) => ({
    servers: [url],
    nkeySeedFile: (of === cluster ? store : (other ?? store)).seedFile(
      role === 'enrolment' ? { role: 'router', name: `token-${name}` } : { role, name },
    ),
    tls: { caFile: store.authorityFile },
    inbox: subjectsOf(of).inbox(role, name),
  });
  return {
    url,
    port,
    process: running,
    store,
    credentials,
    connect: (who) => openConnection({ ...credentials(who), name: `${who.role} ${who.name}` }),
  };
}

function readPorts(file: string): string | undefined {
  try {
    return (JSON.parse(readFileSync(file, 'utf8')) as { nats: string[] }).nats[0];
  } catch {
    return undefined;
  }
}
