/**
 * Two operators with copies of the key folder and wrong clocks add, rotate and revoke keys at the same time, while
 * processes are killed and backups are restored. `QUORATE_TEST_SEED` repeats the choices.
 */
import { existsSync } from 'node:fs';
import path from 'node:path';
import ava from 'ava';
import type { AuthStore } from '../../../console/auth/folder/store.js';
import { hasLoopbackHosts } from '../../support/operator-mode.js';
import { startQuorate } from '../../support/process.js';
import { type Random, seededRandom } from '../../support/random.js';
import { runsAll } from '../../support/sample.js';
import { testSeed } from '../../support/seed.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';
import { auth, copyFolder, credsIn, startRegisterWorld } from './register-world.js';

const test = hasLoopbackHosts ? ava : ava.skip;
const names = ['bob', 'carol', 'dave'];
const offsetsMs = [0, 0, 8 * 3_600_000, -8 * 3_600_000];
/** Each fault occurs this often, in random order. */
const passes = runsAll ? 3 : 1;

interface IssuedKey {
  readonly name: string;
  readonly creds: string;
  /** The folder that issued the key, unless it was restored from a backup since. */
  folder: AuthStore | null;
  /** Whether the command has finished without saying that only its folder has the record. */
  readonly isRegistered: boolean;
}

class Operators {
  readonly issued: IssuedKey[] = [];
  readonly confirmed = new Set<IssuedKey>();
  readonly log: string[] = [];

  async act(folder: AuthStore, name: string, random: Random): Promise<void> {
    const file = folder.credsFile({ role: 'operator', name });
    const isListed = folder.read().identities.some((each) => each.name === name);
    const verb = isListed
      ? random.pick(existsSync(file) ? ['rotate', 'rotate --keep-old', 'revoke'] : ['revoke'])
      : 'add';
    const clock = encodeURIComponent(`const now = Date.now; Date.now = () => now() + ${random.pick(offsetsMs)};`);
    const command = await startQuorate(['auth', ...verb.split(' '), 'operator', name, '--dir', folder.directory], {
      env: { NODE_OPTIONS: `--import=data:text/javascript,${clock}` },
    });
    const killer = random.chance(0.15) ? setTimeout(() => void command.kill(), random.between(300, 1_500)) : undefined;
    const { code } = await command.waitForExit(120_000);
    clearTimeout(killer);
    this.log.push(`${path.basename(folder.directory)}: ${verb} ${name}: ${code}`);
    const isRegistered = code === 0 && !command.stderr().includes('the register');
    if (existsSync(file) && !this.issued.some(({ creds }) => creds === credsIn(folder, name)))
      this.issued.push({ name, creds: credsIn(folder, name), folder, isRegistered });
    if (verb === 'revoke' && code === 0) this.confirm(folder, name, isRegistered);
  }

  confirm(folder: AuthStore, name: string, hasReadRegister: boolean): void {
    for (const key of this.issued)
      if (key.name === name && (key.folder === folder || (key.isRegistered && hasReadRegister)))
        this.confirmed.add(key);
  }
}

test('a key whose revocation was confirmed never connects again', async (t) => {
  t.timeout(600_000);
  const random = seededRandom(testSeed());
  const { a, b, store, admin, works, running, start, killController, startController } = await startRegisterWorld(3);
  const operators = new Operators();
  const snapshot = path.join(temporaryDirectory('backup'), 'saved.snapshot');
  await admin('model create service --name web');
  await auth(a, 'add operator bob');
  operators.issued.push({ name: 'bob', creds: credsIn(a, 'bob'), folder: a, isRegistered: true });
  await admin(`snapshot save ${snapshot}`);
  const backup = copyFolder(a);
  await eventually(async () => (await auth(b, 'revoke operator bob')).code === 0, {
    what: 'the first revocation',
    timeoutMs: 120_000,
  });
  operators.confirm(b, 'bob', true);

  const check = async (): Promise<void> => {
    for (const { name, creds } of operators.confirmed)
      t.false(await works(creds), `${name} after:\n${operators.log.join('\n')}`);
  };
  const work = async (): Promise<void> => {
    const [one = '', other = ''] = random.shuffle(names);
    await Promise.all([operators.act(a, one, random.fork()), operators.act(b, other, random.fork())]);
    await check();
  };
  const faults = {
    none: work,
    'no quorum': () =>
      killController()
        .then(work)
        .then(() => startController()),
    'a server is killed': async () => {
      const host = random.pick(store.read().hosts);
      await running.get(host)?.kill();
      await work();
      await start(host);
    },
    'a folder is restored': () => {
      const folder = copyFolder(backup, random.pick([a, b]));
      for (const key of operators.issued) if (key.folder === folder) key.folder = null;
      return work();
    },
    'the model is restored': async () => {
      const restore = async () => (await admin(`restore ${snapshot} --yes --i-understand demo`)).code === 0;
      await eventually(restore, { what: 'the restore', timeoutMs: 120_000 });
      await work();
    },
  };
  for (const [name, fault] of random.shuffle(Array.from({ length: passes }, () => Object.entries(faults)).flat())) {
    operators.log.push(name);
    await fault();
  }
  await check();
  t.log(`${operators.confirmed.size} of ${operators.issued.length} keys were confirmed as revoked`);
});
