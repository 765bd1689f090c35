/** Root runs commands with the `HOME` of another user, as after `sudo -E`. */
import { chownSync, existsSync, lstatSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import ava from 'ava';
import { historyPath, writeHistory } from '../../../console/tui/files.js';
import { runQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

const test = process.getuid?.() === 0 ? ava : ava.skip;
const envOf = (home: string) => ({ HOME: home, XDG_CONFIG_HOME: '', XDG_CACHE_HOME: '', XDG_STATE_HOME: '' });

test("root leaves nothing of its own in another user's home", async (t) => {
  const home = temporaryDirectory('home');
  chownSync(home, 4242, 4243);
  for (const line of ['version', 'context add lab --nats nats://127.0.0.1:1 --cluster lab', 'context use lab'])
    t.like(await runQuorate(line.split(' '), { env: envOf(home) }), { code: 0 });
  await writeHistory(historyPath({ XDG_STATE_HOME: join(home, '.local/state') }), ['members']);
  const names = readdirSync(home, { recursive: true, encoding: 'utf8' });
  t.true(names.includes('.config/quorate/contexts.yaml') && !names.includes('.cache'));
  for (const name of names) t.like(lstatSync(join(home, name)), { uid: 4242, gid: 4243 }, name);
});

test('root caches code in its own home', async (t) => {
  const home = temporaryDirectory('home');
  await runQuorate(['version'], { env: envOf(home) });
  t.true(existsSync(join(home, '.cache/quorate/compiled')));
});
