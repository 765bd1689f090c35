/** What the palette passes to the command line, and on which cluster. */
import { writeFileSync } from 'node:fs';
import { devNull } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { renewAuthority } from '../../../../../../console/auth/certificates/authority.js';
import { AuthStore } from '../../../../../../console/auth/folder/store.js';
import { localCluster, ownClusterOf } from '../../../../../../console/cli/config/own-cluster.js';
import { splitWords } from '../../../../../../console/local/split-words.js';
import { contextsPath, storeContext } from '../../../../../../console/session/contexts.js';
import { inputLengthMax } from '../../../../../../console/tui/state/limits.js';
import { reduceAll } from '../../../../../../console/tui/state/reduce.js';
import { consoleRemedy } from '../../../../../../console/tui/state/remedies.js';
import type { State } from '../../../../../../console/tui/state/state.js';
import { aimAt } from '../../../../../support/aim.js';
import { temporaryDirectory } from '../../../../../support/temporary-directory.js';
import { blankStatus, healthyState, keys, stateAfter, tick } from '../../../../../ui/console/fixtures.js';
import { frameOf } from '../../../../../ui/console/frame.js';

const typed = (state: State, text: string): State => stateAfter(state, ...keys(':'), { type: 'paste', text });
const linesRun = (state: State, text: string): string[] =>
  reduceAll(typed(state, text), keys('enter'))[1].flatMap((effect) => (effect.type === 'run' ? effect.line : []));

test('words are quoted as in a shell, and only the home folder is expanded', (t) => {
  const line = String.raw`a  "b \"c\"" 'd;\'e f\ g '' ~/"h i" '~/j' $K *`;
  t.deepEqual(splitWords(line, '/me'), ['a', 'b "c"', 'd;\\e', 'f g', '', '/me/h i', '~/j', '$K', '*']);
  for (const wrong of ['"a', "it's", 'a\\', 'a | b', 'a;b', 'a >b'])
    t.throws(() => splitWords(wrong, ''), { code: 'usage' });
});

test('the palette runs only whole typed commands, and none while locked or read-only', (t) => {
  const state = healthyState();
  for (const line of ['deploy plan', 'auth push', 'import "My  File.json"']) {
    t.deepEqual([...linesRun(state, line), ...linesRun(state, `quorate ${line}`)], [line, line]);
    t.deepEqual(
      [...linesRun({ ...state, locked: true }, line), ...linesRun({ ...state, access: 'read-only' }, line)],
      [],
    );
  }
  for (const text of ['deploy', 'deploy pl', 'auth', 'auth init', 'import', `import ${'x'.repeat(inputLengthMax)}`])
    t.deepEqual(linesRun(state, text), [], text);
  t.deepEqual(stateAfter(typed(state, 'deploy router --token abc'), ...keys('enter')).view.history, ['deploy router']);
  t.regex(frameOf(typed(state, `import ${'x'.repeat(300)} --dry-run`)), /:…x+ --dry-run▏/u);
});

test('remedies name the palette for the commands that it runs', (t) => {
  t.is(
    consoleRemedy('`quorate import F`, `quorate diff`, `quorate deploy install B`', ':', aimAt('--context a')),
    '`:import F`, `quorate diff --context a`, `quorate deploy install B`',
  );
});

test('at 80x24, the advice for lost hosts shows the way to :restore', (t) => {
  const before = healthyState({ columns: 80, rows: 24 });
  const earlierCluster = 'the router edge-berlin-1 has its model';
  const blanks = [4, 5, 6].map((number) => {
    const host = { name: `10.0.0.${number}`, platform: 'systemd' } as const;
    return { type: 'status', status: { ...blankStatus(`ctrl${number}`), host, earlierCluster } } as const;
  });
  const frame = frameOf(stateAfter(before, tick(before.now + 60_000), ...blanks));
  t.regex(frame, /NO CLUSTER.*Start.*disk.*backup.*:restore.*router.*:import/su);
  const servers = blanks.map(({ status }) => `tls://${status.host.name}:4222`);
  const replanned = stateAfter(before, { type: 'replanned', servers, areAllNew: true }, ...blanks);
  t.regex(frameOf(replanned), /Start.*disk.*backup.*:restore.*planned again/su);
});

/** A console on the context `prod`, while the context in use and the config file lead to a namesake. */
function namesakes() {
  const home = temporaryDirectory('home');
  const env = { XDG_CONFIG_HOME: home };
  const folder = (name: string): AuthStore => {
    const store = new AuthStore(join(home, name));
    store.create({
      cluster: 'prod',
      hosts: ['127.0.0.1'],
      port: 1,
      reloadCommand: null,
      natsFolder: null,
      now: Date.now(),
    });
    return store;
  };
  const plan = (name: string, store: AuthStore, server: string, cluster = 'prod') =>
    storeContext(contextsPath(env), name, { cluster, nats: [server], 'tls.caFile': store.authorityFile });
  const [ours, theirs] = [folder('ours'), folder('theirs')];
  plan('other', theirs, 'tls://other:1');
  plan('prod', ours, 'tls://old:1');
  writeFileSync(join(home, 'quorate', 'config.yaml'), `nats: tls://other:1\nauth:\n  dir: ${theirs.directory}\n`);
  const route = { cluster: 'prod', nats: ['tls://old:1'], tlsCa: ours.authorityFile, context: 'prod', flags: '', env };
  return { ours, theirs, plan, route, own: ownClusterOf(route) };
}

test('a command gets the cluster and the key folder of the console, and no other', async (t) => {
  const { ours, theirs, own, route } = namesakes();
  const aimed = {
    'import -- -a': 'import --context=prod -- -a',
    'import a --context prod': 'import a --context prod',
    'deploy remove n1': `deploy remove n1 --context=prod --dir=${ours.directory}`,
    'auth push': `auth push --dir=${ours.directory} --config=${devNull}`,
  };
  for (const [line, args] of Object.entries(aimed)) t.is((await own.invocationOf(line)).args.join(' '), args);
  const refused = {
    'import a --context other': /other:1/u,
    'import a --cluster two': /cluster two/u,
    'deploy plan --cluster two': /cluster two/u,
    'auth push -s tls://other:1': /other:1/u,
    [`auth push --dir ${theirs.directory}`]: /not the key folder/u,
    'deploy uninstall': /the machine that it runs on/u,
  };
  for (const [line, message] of Object.entries(refused)) await t.throwsAsync(own.invocationOf(line), { message });
  const demo = localCluster(route.env, 'demo', 'nats://127.0.0.1:1');
  await t.notThrowsAsync(demo.invocationOf('import a'));
  await t.throwsAsync(demo.invocationOf('deploy plan'), { message: /not the key folder/u });
});

test('a console follows its context only with the same name and authority', async (t) => {
  const { ours, theirs, own, plan, route } = namesakes();
  const tunnelled = ownClusterOf({ ...route, nats: ['tls://tunnel:1'] });
  plan('prod', theirs, 'tls://old:1');
  await t.throwsAsync(own.invocationOf('import a'), { message: /another authority/u });
  plan('prod', theirs, 'tls://new:1');
  t.deepEqual(own.servers(), route.nats);
  plan('prod', ours, 'tls://new:1', 'two');
  t.deepEqual(own.servers(), route.nats);
  plan('prod', ours, 'tls://new:1');
  renewAuthority(ours, Date.now());
  t.deepEqual([...own.servers(), ...tunnelled.servers()], ['tls://new:1', 'tls://tunnel:1']);
});
