/** The jobs that need keys. They run on NATS in operator mode, whose register has a key for each site. */
import type { AuthStore } from '../../../console/auth/folder/store.js';
import { addIdentity } from '../../../console/auth/operator/index.js';
import { fleetRouterId } from '../../support/fleet.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { startRegisterWorld } from '../../system/security/register-world.js';
import { Meter, type Run } from './meter.js';

export async function addSiteKeys(store: AuthStore, sites: number): Promise<void> {
  for (let at = 0; at < sites; at += 1)
    await addIdentity(store, { role: 'router', name: fleetRouterId(at) }, Date.now());
}

export async function measureKeys({ sites, seed: _seed, ...options }: Run): Promise<void> {
  const world = await startRegisterWorld(1);
  const { store } = world;
  await addSiteKeys(store, sites);
  const meter = new Meter({ ...options, cwd: temporaryDirectory('keys'), flags: [], leaderPid: world.controllerPid });
  const auth = meter.with({ flags: ['--dir', store.directory] });
  await auth.command('auth list', { job: 'auth list, which registers every key' });
  await auth.repeated(['auth list']);
  await auth.command('auth add operator bob');
  const token = await auth.command('auth enrol router new', { job: 'auth enrol' });
  await meter.command(`router enrol --token ${token.trim()} --data-dir new.data`, { job: 'router enrol' });
  await auth.command('auth rotate operator bob --yes', { job: 'auth rotate' });
  await auth.command(`auth revoke router ${fleetRouterId(0)} --yes`, { job: 'auth revoke' });
  await auth.command('auth push');
  await meter.command('deploy plan --cluster planned --hosts a.invalid,b.invalid,c.invalid --yes', {
    job: 'deploy plan',
  });
  await Promise.all([world.killController(), ...world.running.values().map((server) => server.stop())]);
}
