/** A check sees the new files, fails at its first error, and changes nothing that the program uses. With a real shell. */
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { parse } from 'yaml';
import { ManagedFiles } from '../../../console/agent/managed-files.js';
import type { ApplyRule } from '../../../console/agent/rules/rule.js';
import { checkoutRoot, findTool } from '../../support/checkout.js';
import { hasRealPaths } from '../../support/namespaces.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { machine, never } from './support/machine.js';

const asRoot = hasRealPaths && process.getuid?.() === 0;
const only = (isPossible: unknown) => (isPossible ? test : test.skip);

/** A site whose `bin` comes first on its PATH. */
function siteWith(programs: Readonly<Record<string, string>>) {
  const here = temporaryDirectory('checks');
  const at = (name: string): string => path.join(here, name);
  for (const folder of ['bin', 'etc']) fs.mkdirSync(at(folder));
  for (const [name, text] of Object.entries(programs))
    fs.writeFileSync(at(`bin/${name}`), `#!/bin/sh\n${text}`, { mode: 0o755 });
  const env = { PATH: `${at('bin')}:${process.env['PATH']}`, HERE: here };
  let count = 0;
  function apply(given: Partial<ApplyRule>, data: unknown): Promise<void> {
    const rule = { types: 'web.v1', files: [], reload: 'true', timeout: 60_000, healthDelay: 0, ...given };
    const managed = new ManagedFiles(rule, { name: 'web', folder: at('data'), routerId: 'shop', env, log() {} });
    return managed.apply(data, { signal: never, key: `${++count}`, passed: [], reason: 'change', revision: 'r1' });
  }
  return { at, apply, files: (...names: string[]) => names.map((field) => ({ path: at(`etc/${field}`), field })) };
}

only(hasRealPaths)(
  'by default, a check finds an error in an included file, and passes a harmless change',
  async (t) => {
    const { at, apply, files } = siteWith({});
    const rule = { files: files('main', 'site'), check: '! grep typo "$(cat "$QUORATE_FILE")"' };
    const give = (site: string) => apply(rule, { main: at('etc/site'), site });
    await give('one');
    await t.throwsAsync(give('typo'), { message: 'check failed (exit code 1): typo' });
    await give('two');
    t.is(fs.readFileSync(at('etc/site'), 'utf8'), 'two');
  },
);

test('without a namespace, only a rule with one file gets copies', async (t) => {
  const { apply, files } = siteWith({ unshare: 'echo refused >&2; exit 1' });
  const [data, check] = [{ a: 'one', b: 'one' }, 'test $QUORATE_CHECK_PATHS = copies; grep one "$QUORATE_FILE"'];
  for (const rule of [{ files: files('a', 'b') }, { files: files('a'), checkPaths: 'real' } as const])
    await t.throwsAsync(apply({ ...rule, check }, data), { message: /refused.*checkPaths: copies/ });
  await apply({ files: files('a'), check }, data);
  await apply({ files: files('a', 'b'), check, checkPaths: 'copies' }, data);
});

only(asRoot)('root without the capability for a mount namespace uses a user namespace', async (t) => {
  const unshare = execFileSync('sh', ['-c', 'command -v unshare'], { encoding: 'utf8' }).trim();
  const { apply, files } = siteWith({ unshare: `exec setpriv --bounding-set -sys_admin ${unshare} "$@"` });
  const check = 'grep one "$HERE/etc/b"';
  await t.notThrowsAsync(apply({ files: files('a', 'b'), check }, { a: '', b: 'one' }));
});

only(hasRealPaths)('a check does not run if a mount has had no effect', async (t) => {
  const { apply, files } = siteWith({ mount: 'exit 0' });
  await t.throwsAsync(apply({ files: files('a'), check: 'true' }, { a: 'one' }), { message: /has not shown the new/ });
});

only(asRoot && findTool('busybox'))(
  "BusyBox's mount shows the new files of a folder that is a mount point",
  async (t) => {
    const { at, apply } = siteWith({ mount: `exec ${findTool('busybox')} mount "$@"` });
    execFileSync('mount', ['--bind', at('etc'), at('etc')]);
    t.teardown(() => void execFileSync('umount', [at('etc')]));
    fs.writeFileSync(at('etc/own'), 'by hand');
    const check = 'grep -q hand "$QUORATE_DIR/own"; ! grep -h broken "$QUORATE_DIR"/*';
    const give = (a: string) => apply({ folder: { path: at('etc'), field: 'files' }, check }, { files: { a } });
    await give('good');
    await t.throwsAsync(give('broken'), { message: 'check failed (exit code 1): broken' });
  },
);

for (const checkPaths of ['copies', ...(hasRealPaths ? ['real' as const] : [])] as const)
  test(`render, check and health end at their first failing line, and reload does not (${checkPaths})`, async (t) => {
    const lines = 'false\necho passed';
    for (const step of ['render', 'check'])
      await t.throwsAsync(
        machine({ [step]: lines, checkPaths })
          .start()
          .apply('one'),
        { message: /failed/ },
      );
    const { apply, health } = machine({ reload: lines, health: lines }).start();
    await apply('one');
    await t.throwsAsync(health());
  });

for (const [folder, name] of [
  ['nginx-conf', 'nginx-conf.v1'],
  ['sites', 'shop'],
] as const)
  only(asRoot && findTool('nginx'))(
    `the check of deploy/${folder} leaves nginx its folders, wherever they are`,
    async (t) => {
      const { at, apply, files } = siteWith({ nginx: `exec ${findTool('nginx')} -e stderr "$@"` });
      const rules = parse(fs.readFileSync(path.join(checkoutRoot, 'deploy', folder, 'agent.yaml'), 'utf8')).router
        .apply;
      const kinds = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'];
      const paths = `${kinds.map((kind) => `${kind}_temp_path ${at('temp')};`).join(' ')} proxy_cache_path ${at('cache')} keys_zone=a:1m;`;
      const give = (user: string) =>
        apply(
          { files: files('main'), check: rules[name].check },
          { main: `${user} pid ${at('pid')}; error_log stderr; events {} http { access_log off; ${paths} }` },
        );
      fs.writeFileSync(at('etc/main'), '');
      for (const each of ['temp', 'cache']) {
        fs.mkdirSync(at(each));
        fs.chownSync(at(each), 4242, 0);
      }
      for (const user of ['', 'user daemon;']) await give(user);
      await t.throwsAsync(give('user absent;'), { message: /getpwnam/ });
      t.deepEqual([fs.statSync(at('temp')).uid, fs.statSync(at('cache')).uid], [4242, 4242]);
    },
  );

only(hasRealPaths)('a check sees thousands of other files beside the change, without a mount for each', async (t) => {
  const { at, apply } = siteWith({});
  for (let file = 0; file < 3_000; file += 1) fs.writeFileSync(at(`etc/${file}`), `${file}\n`, { mode: 0o640 });
  const check = [
    'test $(grep -c "$HERE/etc" /proc/self/mountinfo) -lt 1000',
    'test $(cat "$QUORATE_DIR"/* | sort -u | wc -l) = 3001',
    'test $(find "$QUORATE_DIR" -perm 640 | wc -l) = 3000',
  ].join('\n');
  await t.notThrowsAsync(apply({ folder: { path: at('etc'), field: 'files' }, check }, { files: { a: 'new' } }));
});
