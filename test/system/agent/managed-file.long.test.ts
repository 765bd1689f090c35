/** The agent's handling of one file, with real files and a real shell. */
import * as fs from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { editsKeptMax } from '../../../console/agent/files/edit-keeper.js';
import { legacyKeyOf } from '../../../console/agent/record/upgrade-record.js';
import { noConfig } from '../../../messaging/clients/router/config/guard-state.js';
import { isAlive, signalIfThere } from '../../support/children.js';
import { eventually } from '../../support/wait.js';
import { type Given, load, machine, never } from './support/machine.js';

const asRoot = process.getuid?.() === 0 ? test : test.skip;
const ends = (pid: number) => eventually(() => !isAlive(pid), { what: 'the child to end' });

test('the data is written as JSON, and an unchanged file causes no reload, even after a restart', async (t) => {
  const { start, site, read, file } = machine({ render: undefined, reload: 'echo >>"$HERE/reloads"' });
  await start().apply({ text: '$(false) é' });
  t.deepEqual(JSON.parse(site()), { text: '$(false) é' });
  await start().apply({ text: '$(false) é' });
  t.is(read('reloads'), '\n');
  t.deepEqual([fs.statSync(file).mode & 0o777, fs.statSync(path.dirname(file)).mode & 0o777], [0o644, 0o755]);
});

test('with copies, check sees the new file while the folder of the program has only the old one', async (t) => {
  const check =
    'cat "$QUORATE_FILE" "$HERE"/conf.d/* >"$HERE/seen"; ls -A "$HERE/conf.d" >>"$HERE/seen"; ! grep bad "$QUORATE_FILE"';
  const { start, site, read, loads, writeByHand } = machine({ check, checkPaths: 'copies' });
  writeByHand('old\n');
  await t.throwsAsync(start().apply('bad'), { message: 'check failed (exit code 1): bad' });
  t.deepEqual([read('seen'), site(), loads()], ['bad\nold\nsite.conf\n', 'old\n', []]);
});

test('after a failed reload, the previous file is restored and reloaded', async (t) => {
  const { start, site, loads } = machine({ reload: `${load}; ! grep bad "$QUORATE_FILE" >&2` });
  const agent = start();
  await agent.apply('good');
  await t.throwsAsync(agent.apply('bad'), { message: 'reload failed (exit code 1): bad' });
  t.is(site(), 'good\n');
  await agent.apply('good');
  t.deepEqual(loads(), ['good', 'bad', 'good']);
});

test('going back needs neither render nor check, even after a restart, and a new attempt renders again', async (t) => {
  const { start, loads } = machine();
  await start().apply('good');
  await start().apply('bad');
  await start({ render: 'false', check: 'false' }).apply('good');
  await start({ render: 'echo mended' }).apply('bad');
  t.deepEqual(loads(), ['good', 'bad', 'good', 'mended']);
});

test('a restart keeps the loaded file if render or check fails, but new data is still rejected', async (t) => {
  const { start, site, loads } = machine();
  for (const word of ['one', 'two']) await start().apply(word);
  for (const broken of [{ render: 'false' }, { render: 'echo other', check: 'false' }]) {
    await start(broken).apply('two');
    await t.throwsAsync(start(broken).apply('three'), { message: /failed \(exit code 1\)/ });
  }
  t.deepEqual([site(), loads()], ['two\n', ['one', 'two']]);
});

test('a reload that has not succeeded is repeated, although the file is unchanged', async (t) => {
  const { start, loads, site } = machine();
  await start().apply('good');
  await t.throwsAsync(start({ reload: 'false' }).apply('next'));
  t.is(site(), 'good\n');
  await start().apply('good');
  await start().apply('good');
  t.deepEqual(loads(), ['good', 'good']);
});

test('without a config, a hand-written file returns exactly, and a file that the agent created is removed', async (t) => {
  const byHand = machine();
  const latin1 = Buffer.from('caf\xe9\n', 'latin1');
  byHand.writeByHand(latin1, 0o600);
  await byHand.start().apply(undefined);
  t.deepEqual(byHand.loads(), []);
  for (const data of ['one', 'two', undefined]) await byHand.start({ mode: 0o644 }).apply(data);
  t.deepEqual([fs.readFileSync(byHand.file), fs.statSync(byHand.file).mode & 0o777], [latin1, 0o600]);
  byHand.writeByHand('edited\n');
  await byHand.start().apply(undefined);
  t.is(byHand.site(), 'edited\n');

  const created = machine({ health: 'echo down; false' });
  await created.start().apply('one');
  await t.throwsAsync(created.start().health(), { message: 'down' });
  await created.start().apply(undefined);
  t.deepEqual([created.loads(), fs.readdirSync(created.at('conf.d'))], [['one', 'none'], []]);
  await t.notThrowsAsync(created.start().health());
});

test('a damaged record causes a reload, and never removes the file', async (t) => {
  const { start, loads, at, site } = machine();
  await start().apply('one');
  fs.writeFileSync(at('data/files.json'), '{');
  await start().apply('one');
  await start().apply(undefined);
  t.deepEqual([loads(), site()], [['one', 'one'], 'one\n']);
});

test('a render that prints nothing, fails, or prints without end leaves the file alone', async (t) => {
  const { start, site, writeByHand } = machine();
  writeByHand('old\n');
  for (const [render, message] of [
    ['false | cat; echo', 'render printed nothing'],
    ['echo secret; exit 3', 'render failed (exit code 3)'],
    ['yes', 'render failed (more than 16 MiB of output)'],
    ['no-such-program', /^render failed \(exit code 127\): .*no-such-program.*not found$/],
  ] as const)
    await t.throwsAsync(start({ render }).apply('x'.repeat(200_000)), { message });
  t.is(site(), 'old\n');
  await start({ render: 'cat /dev/stdin' }).apply(1);
  t.is(site(), '1\n');
});

test('the reason is the end of megabytes of error output, as one plain line', async (t) => {
  const check = String.raw`yes | head -c 5000000 >&2; printf '\033[31mline 3\033[0m:\n\tunknown\n' >&2; exit 1`;
  const { message } = await t.throwsAsync(machine({ check }).start().apply('one'));
  t.regex(message, /^check failed \(exit code 1\): …[y ]+line 3: unknown$/);
  t.true(message.length < 220);
});

test('a command that hangs is ended with its children, even if they ignore SIGTERM', async (t) => {
  const { start, pid } = machine({
    timeout: 2_000,
    checkPaths: 'copies',
    check: `trap '' TERM; sleep 600 & echo $! >"$HERE/pid"; wait`,
  });
  await t.throwsAsync(start().apply('one'), { message: 'check failed (timed out after 2 s)' });
  await ends(await pid());
});

test('only reload may leave a process running, and the agent does not wait for it', async (t) => {
  const background = 'sleep 600 & echo $! >"$HERE/pid"';
  const [checked, reloaded] = [machine({ check: background, checkPaths: 'copies' }), machine({ reload: background })];
  await checked.start().apply('one');
  await ends(await checked.pid());
  await reloaded.start().apply('one');
  const daemon = await reloaded.pid();
  t.teardown(() => signalIfThere(daemon, 'SIGKILL'));
  t.true(isAlive(daemon));
});

test('an attempt that is aborted during its reload restores the previous file before the next one begins', async (t) => {
  const reload = `${load}; if grep -q slow "$QUORATE_FILE"; then echo $$ >"$HERE/pid"; sleep 600; fi`;
  const { start, loads, pid } = machine({ reload });
  const [agent, abort] = [start(), new AbortController()];
  await agent.apply('good');
  const slow = t.throwsAsync(agent.apply('slow', abort.signal), { message: 'reload failed (interrupted)' });
  await pid();
  abort.abort();
  await Promise.all([slow, agent.apply('next')]);
  t.deepEqual(loads(), ['good', 'slow', 'good', 'next']);
});

test('a symbolic link stays, even if its target does not exist yet', async (t) => {
  const { start, at, file, read } = machine();
  fs.mkdirSync(at('conf.d'));
  fs.symlinkSync('../available/site.conf', file);
  for (const data of ['one', 'two']) await start().apply(data);
  t.is(read('available/site.conf'), 'two\n');
  await start().apply(undefined);
  t.deepEqual([fs.lstatSync(file).isSymbolicLink(), fs.existsSync(file)], [true, false]);
});

asRoot('mode and owner are kept unless the rule sets them, and changing them causes a reload', async (t) => {
  const { start, file, loads, writeByHand } = machine();
  const seen = () => [fs.statSync(file).mode & 0o777, fs.statSync(file).uid, fs.statSync(file).gid];
  writeByHand('old\n', 0o600);
  fs.chownSync(file, 1234, 5678);
  await start().apply('one');
  t.deepEqual(seen(), [0o600, 1234, 5678]);
  await start({ mode: 0o640, owner: 'root:99' }).apply('one', never, 'variant');
  t.deepEqual(
    [seen(), loads()],
    [
      [0o640, 0, 99],
      ['one', 'one'],
    ],
  );
});

test('a rule that cannot work on this machine is refused at the start', (t) => {
  const { start, at, writeByHand } = machine();
  writeByHand('');
  for (const [rule, message] of [
    [{ path: at('conf.d') }, /site\.v1\.file: .*conf\.d is not a regular file/],
    [{ owner: 'no-such-user' }, /site\.v1\.owner: this machine has no user "no-such-user"/],
    [{ owner: ':no-such-group' }, /has no group "no-such-group"/],
  ] as const)
    t.throws(() => start(rule), { code: 'invalid-config', message });
});

/** A rule with a certificate and its key, in two folders. */
function withPair(rule: Given = {}) {
  const made = machine({ reload: 'cat "$QUORATE_DIR"/*/site.* | xargs >>"$HERE/loads"', ...rule });
  const files = ['certs/site.crt', 'keys/site.key'].map((name) => ({ path: made.at(name), render: "tr -d '\"'" }));
  const pair = (): string => made.read('certs/site.crt') + made.read('keys/site.key');
  return { ...made, pair, start: (changed: Given = {}) => made.start({ files, ...changed }) };
}

test('the record of release 0.4.0 causes no reload, and still has the previous and the original file', async (t) => {
  const { at, file, start, loads, writeByHand } = machine({ render: 'false' });
  const version = (text: string) => ({ base64: btoa(text), mode: 0o644, uid: -1, gid: -1 });
  const previous = { hash: legacyKeyOf('one'), file: version('one\n') };
  const record = { path: file, original: version('by hand\n'), hash: legacyKeyOf('two'), previous, isReloadDue: false };
  fs.mkdirSync(at('data'));
  fs.writeFileSync(at('data/record.json'), JSON.stringify(record));
  writeByHand('two\n');
  const { managed, apply } = start();
  for (const key of ['two', 'one'])
    await managed.apply(key, { signal: never, key, passed: ['one', 'two'], reason: 'start', revision: 'r1' });
  await apply(undefined);
  t.deepEqual(loads(), ['one', 'by hand']);
});

test('several files have one check, which sees them all, and one reload', async (t) => {
  const check = 'cd "$QUORATE_DIR" && cmp certs/site.crt keys/site.key && ! grep bad keys/site.key';
  const { start, loads, pair } = withPair({ check });
  for (const word of ['one', 'two']) await start().apply(word);
  await t.throwsAsync(start().apply('bad'), { message: /^check failed/ });
  t.deepEqual([loads(), pair()], [['one one', 'two two'], 'two\ntwo\n']);
});

test('after a kill between two files, the next start puts the whole previous set back', async (t) => {
  const { start, pair, at } = withPair();
  await start().apply('one');
  await start({ reload: 'cp "$HERE/data/files.json" "$HERE/killed"' }).apply('two');
  fs.copyFileSync(at('killed'), at('data/files.json'));
  fs.writeFileSync(at('keys/site.key'), 'one\n');
  await start().managed.open();
  t.is(pair(), 'one\none\n');
});

test('an edit by hand is drift, and going back uses the bytes that passed instead', async (t) => {
  const { start, site, writeByHand, file } = machine();
  const { apply, managed } = start();
  await apply('one');
  t.deepEqual([await managed.drift(), await managed.fingerprint('one', never)], [[], undefined]);
  writeByHand('edited\n');
  t.deepEqual(await managed.drift(), [file]);
  t.truthy(await managed.fingerprint('one', never));
  for (const word of ['two', 'one']) await apply(word);
  t.deepEqual([site(), await managed.drift()], ['one\n', []]);
  fs.rmSync(file);
  t.deepEqual(await managed.drift(), [file]);
});

for (const [title, health, reload, left] of [
  ['a dead program keeps the fix', 'false', 'false', 'fix\n'],
  ['a program that the change has killed goes back', 'true', 'false', 'old\n'],
  ['an unhealthy program that refuses only the change goes back', 'false', 'grep old "$QUORATE_FILE"', 'old\n'],
] as const)
  test(`after a failed reload, ${title}`, async (t) => {
    const { start, site } = machine();
    await start().apply('old');
    const agent = start({ health, reload });
    await agent.health().catch(() => undefined);
    await t.throwsAsync(agent.apply('fix'), { message: /reload failed/ });
    await agent.apply('old').catch(() => undefined);
    t.is(site(), left);
  });

/** A rule with the types `a` and `b`. Each change is made by a new process, after a health check. */
function withTwoTypes(rule: Given) {
  const made = machine({ types: ['a', 'b'], ...rule });
  const passed = [noConfig.key];
  let previousData: unknown;
  async function change(a: string, b: string): Promise<readonly string[]> {
    const [{ managed, health }, key] = [made.start(), a + b];
    await health().catch(() => undefined);
    await managed.apply({ a, b }, { signal: never, key, passed, previousData, reason: 'change', revision: key });
    passed.push(key);
    previousData = { a, b };
    return managed.unchanged;
  }
  return { ...made, change };
}

for (const prefix of ['', 'echo $QUORATE_REVISION; '])
  test(`the agent knows which types have changed its files, ${prefix ? 'with' : 'without'} a revision in them`, async (t) => {
    // The template ignores digits, and `own` overrides the type `a`.
    const { change } = withTwoTypes({ render: `${prefix}sed 's/[0-9]//g; s/.*own.*/own/'` });
    for (const [a, b, unchanged] of [
      ['x1', 'x1', []],
      ['x2', 'y1', ['a']],
      ['x2', 'y1', ['a']],
      ['x2', 'z1', ['a']],
      ['x3', 'z2', ['a', 'b']],
      ['y1', 'z2', ['b']],
      ['y1', 'own', ['a']],
    ] as const)
      t.deepEqual(await change(a, b), unchanged, `${a} ${b}`);
  });

const isUp = 'test ! -e "$HERE/dead"';
const reloadThatKills = (code: number) =>
  `${isUp} || exit 7; if grep -q fatal "$QUORATE_FILE"; then touch "$HERE/dead"; exit ${code}; fi`;

for (const [title, health, code, hasFile] of [
  ['a healthy program', isUp, 7, true],
  ['an unhealthy program', 'false', 7, true],
  ['an unhealthy program after its reload', 'false', 0, true],
  ['a healthy program without a file', isUp, 7, false],
  ['an unhealthy program without a file', 'false', 52, false],
  ['a program without a file whose health then fails in another way', `${isUp} || exit 7; exit 22`, 7, false],
] as const)
  test(`a config that kills ${title} stays off the disk, even if another config changes`, async (t) => {
    const { change, site } = withTwoTypes({ health, reload: reloadThatKills(code) });
    if (hasFile) await change('old', 'one');
    const before = site();
    for (const other of ['one', 'one', 'two']) {
      await t.throwsAsync(change('fatal', other), { message: /^reload failed/ });
      t.is(site(), before);
    }
    await t.throwsAsync(change('fix', 'two'), { message: /^the program is down/ });
    t.regex(site(), /fix/);
  });

test('a program that has never run gets its first file', async (t) => {
  const { change, site } = withTwoTypes({ health: 'false', reload: 'echo "$(mktemp -u): not running" >&2; false' });
  await t.throwsAsync(change('first', 'one'));
  await t.throwsAsync(change('first', 'one'), { message: /^the program is down/ });
  t.regex(site(), /first/);
});

test('files that may have killed the program are not kept as its fix', async (t) => {
  const { start, site } = machine();
  await start().apply('old');
  const { managed, health } = start({ health: 'false', reload: 'false' });
  await t.throwsAsync(health());
  const call = { signal: never, key: 'fatal', passed: ['"old"'], revision: 'r2', mayHaveHarmed: true };
  await t.throwsAsync(managed.apply('fatal', { ...call, reason: 'change' }), { message: /^reload failed/ });
  t.is(site(), 'old\n');
});

/** The render also writes a key, and every check and reload notes if that key does not belong to its file. */
const matchesKey = 'cmp -s "$QUORATE_FILE" "$HERE/key" || cat "$QUORATE_FILE" >>"$HERE/mismatches"';
const withKey = {
  render: 'tee "$HERE/key"',
  check: `${matchesKey}; ! grep invalid "$QUORATE_FILE"`,
  reload: `${matchesKey}; ! grep bad "$QUORATE_FILE"`,
};

for (const types of ['a', ['a', 'b']])
  for (const health of ['true', 'false'])
    test(`a file that render writes itself fits each check and reload (types ${types}, health ${health})`, async (t) => {
      const { change, read, site } = withTwoTypes({ ...withKey, types, health });
      for (const word of ['one', 'two']) await change(word, word);
      await t.throwsAsync(change('bad', 'two'), { message: /^reload failed/ });
      t.deepEqual([read('mismatches'), read('key')], ['', site()]);
    });

test('a file that render writes itself returns after a failed check, and after a restart', async (t) => {
  const { start, read } = machine(withKey);
  const { apply } = start();
  for (const word of ['one', 'two']) await apply(word);
  await t.throwsAsync(apply('invalid'));
  await apply('two');
  t.is(read('key'), '"two"\n');
  await start().apply('one');
  t.deepEqual([read('mismatches'), read('key')], ['', '"one"\n']);
});

test('a rule without a list of types renders each change once, and still knows if only the revision differs', async (t) => {
  const render = 'echo $QUORATE_REVISION; tee -a "$HERE/inputs" | tr -d 0-9';
  const { change, read } = withTwoTypes({ types: 'a', render });
  t.deepEqual([await change('x1', 'z'), await change('x2', 'z'), await change('y2', 'z')], [[], ['a'], []]);
  t.deepEqual(read('inputs').match(/[xy]\d/g), ['x1', 'x2', 'y2']);
});

test('an edit by hand is copied before a change, a return or a removal replaces it', async (t) => {
  const { start, writeByHand, at, read, file } = machine();
  const copies = () => fs.readdirSync(at('data/edits')).map((time) => read(`data/edits/${time}${file}`));
  writeByHand('original');
  for (const word of ['zero', 'one']) await start().apply(word);
  for (const word of ['two', 'one', undefined]) {
    writeByHand(`before ${word}`);
    await start().apply(word);
  }
  t.deepEqual(copies(), ['before two', 'before one', 'before undefined']);
  const { apply } = start();
  for (let count = 0; count <= editsKeptMax; count += 1) {
    writeByHand(String(count));
    await apply(`three ${count}`);
  }
  t.deepEqual([copies().length, copies()[0]], [editsKeptMax, '1']);
});

test('an edit that cannot be copied stays in place', async (t) => {
  const { start, writeByHand, at, site } = machine();
  await start().apply('one');
  writeByHand('edited');
  fs.writeFileSync(at('data/edits'), '');
  await t.throwsAsync(start().apply('two'), { message: /edits/ });
  t.is(site(), 'edited');
});

for (const failure of ['exit 1', 'sleep 600'])
  test(`a change that breaks render (${failure}) is taken back without it, and its further files follow`, async (t) => {
    const { start, read } = machine({
      render: `if grep -qs harm "$HERE/running"; then ${failure}; fi; tee "$HERE/key"`,
      reload: 'cp "$QUORATE_FILE" "$HERE/running"; cat "$QUORATE_FILE" "$HERE/key" >"$HERE/pair"',
      timeout: 600_000,
    });
    const { apply } = start();
    for (const word of ['one', 'harm', 'one']) await apply(word);
    t.is(read('pair'), '"one"\n"one"\n');
  });

test('a further file that a reboot has deleted returns with the last good data', async (t) => {
  const { start, read, at } = machine(withKey);
  await start().apply('one');
  fs.rmSync(at('key'));
  await start().apply('one');
  t.is(read('key'), '"one"\n');
});

test('a file of release 0.4.0 is copied before it is replaced, because it may have been edited', async (t) => {
  const { start, writeByHand, at, read, file } = machine();
  writeByHand('edited');
  fs.mkdirSync(at('data'));
  const record = { path: file, original: null, hash: legacyKeyOf('one'), previous: null, isReloadDue: false };
  fs.writeFileSync(at('data/record.json'), JSON.stringify(record));
  const { apply } = start();
  for (const word of ['one', 'two']) await apply(word);
  t.deepEqual(
    fs.readdirSync(at('data/edits')).map((time) => read(`data/edits/${time}${file}`)),
    ['edited'],
  );
});
