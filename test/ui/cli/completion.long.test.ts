/**
 * Tests completion by typing into real shells. bash is always tested. zsh and fish are tested if they are on the PATH,
 * or if `QUORATE_TEST_ZSH` and `QUORATE_TEST_FISH` name them.
 */
import { chmodSync, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { callQuorate } from '../../support/cli.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { quorateMain } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { findTool, startTerminal, type Terminal } from '../../support/tmux.js';
import { eventually } from '../../support/wait.js';

interface Shell {
  readonly name: 'bash' | 'zsh' | 'fish';
  readonly args: readonly string[];
  /** The lines to type first, which install `script` (the output of `quorate completion`) as the help describes. */
  readonly prepare: (script: string, programs: string) => readonly string[];
}

const shells: readonly Shell[] = [
  {
    name: 'bash',
    args: ['--noprofile', '--norc', '-i'],
    prepare: (script, programs) => [`export PATH=${programs}:$PATH`, `source ${script}`, "PS1='ready> '"],
  },
  {
    name: 'zsh',
    args: ['-f', '-i'],
    prepare: (script, programs) => [
      `export PATH=${programs}:$PATH`,
      `fpath=(${path.dirname(script)} ${process.env['QUORATE_TEST_ZSH_FUNCTIONS'] ?? ''} $fpath)`,
      'autoload -U compinit; compinit -u',
      "PS1='ready> '",
    ],
  },
  {
    name: 'fish',
    args: ['--no-config', '-i'],
    prepare: (script, programs) => [
      `set -gx PATH ${programs} $PATH`,
      `source ${script}`,
      "function fish_prompt; echo -n 'ready> '; end",
    ],
  },
];

function programOf({ name }: Shell): string | undefined {
  const named = process.env[`QUORATE_TEST_${name.toUpperCase()}`];
  if (named !== undefined) return named;
  return (process.env['PATH'] ?? '')
    .split(':')
    .map((folder) => path.join(folder, name))
    .find((file) => existsSync(file));
}

/** Creates a `quorate` executable, as an installation would, and returns its folder. */
function installed(): string {
  const folder = path.join(temporaryDirectory('installed'), 'bin');
  mkdirSync(folder);
  const file = path.join(folder, 'quorate');
  writeFileSync(file, `#!/bin/sh\nexec '${process.execPath}' '${quorateMain}' "$@"\n`);
  chmodSync(file, 0o755);
  return folder;
}

let cluster: TestCluster;

test.before(async () => {
  cluster = await startCluster({ controllers: 1 });
  const env = { QUORATE_NATS: cluster.natsUrl, QUORATE_CLUSTER: cluster.name };
  for (const name of ['billing', 'bookings', `b$(touch\${IFS}executed)`]) {
    const created = await callQuorate(['model', 'create', 'service', '--id', `id-${name.length}`, '--name', name], {
      env,
    });
    if (created.code !== 0) throw new Error(created.stderr);
  }
});

const patienceMs = 60_000;
const file = { bash: 'quorate', zsh: '_quorate', fish: 'quorate.fish' } as const;

async function completes(t: ExecutionContext, shell: Shell, program: string): Promise<void> {
  t.timeout(5 * patienceMs);
  const home = temporaryDirectory('home');
  const script = path.join(home, file[shell.name]);
  writeFileSync(script, (await callQuorate(['completion', shell.name])).stdout);
  writeFileSync(path.join(home, 'a-file.yaml'), 'x');
  mkdirSync(path.join(home, 'a-folder'));
  const { natsUrl, name } = cluster;
  const env = { HOME: home, XDG_CONFIG_HOME: path.join(home, '.config'), QUORATE_NATS: natsUrl, QUORATE_CLUSTER: name };
  await callQuorate(['context', 'add', 'production', '--nats', 'nats://127.0.0.1:1', '--cluster', 'x'], { env });
  const terminal = await startTerminal([program, ...shell.args], { env, cwd: home, columns: 100 });
  for (const line of shell.prepare(script, installed())) await enter(terminal, line);
  await terminal.waitForText(/^ready>\s*$/m, patienceMs);
  for (const [typed, expected] of [
    ['quorate mem', /ready> quorate members/],
    ['quorate members jo', /ready> quorate members join/],
    ['quorate members join x --dr', /members join x --dry-run/],
    ['quorate operations can', /quorate operations cancel/],
    ['quorate members join x --role le', /--role learner/],
    ['quorate members join x --role=le', /--role=learner/],
    ['quorate --cluster=x --nats=nats://host:1 members jo', /:1 members join/],
    ['quorate status --context=pro', /--context=production/],
    ['quorate apply --file=a-fi', /--file=a-file\.yaml/],
    ['quorate doctor --data-dir=a-fo', /--data-dir=a-folder/],
    ['quorate import a-fi', /quorate import a-file\.yaml/],
    ['quorate context use pro', /quorate context use production/],
    ['quorate members transfer n', /quorate members transfer n1/],
  ] as const) {
    await terminal.type(typed);
    // Completion waits only briefly for the cluster, so a slow machine may need a second Tab.
    await t.notThrowsAsync(
      eventually(
        async () => {
          await terminal.sendKeys('Tab');
          return terminal.waitForText(expected, patienceMs / 10).catch(() => false);
        },
        { what: `${shell.name}: ${typed}`, timeoutMs: patienceMs },
      ),
    );
    await terminal.sendKeys('C-u');
    await terminal.sendKeys('C-l');
    await terminal.waitForText(/^ready>\s*$/m, patienceMs);
  }
  // If there are several candidates, the shell lists them.
  await terminal.type('quorate completion ');
  await terminal.sendKeys('Tab');
  await terminal.sendKeys('Tab');
  const listed = await terminal.waitForText(/bash\s+[\s\S]*fish\s+[\s\S]*zsh/, patienceMs);
  t.regex(listed, /fish/);
  await terminal.sendKeys('C-u');
  // Anyone who can write to the model chooses names, so completion must never execute a name in the operator's shell.
  await terminal.type('quorate model get service b');
  await terminal.sendKeys('Tab');
  await terminal.sendKeys('Tab');
  t.notRegex(await terminal.waitForText(/billing\s+[\s\S]*bookings/, patienceMs), /executed/);
  t.false(existsSync(path.join(home, 'executed')));
  await terminal.kill();
}

async function enter(terminal: Terminal, line: string): Promise<void> {
  await terminal.type(line);
  await terminal.sendKeys('Enter');
}

for (const shell of shells) {
  const program = programOf(shell);
  const possible = program === undefined || findTool('tmux') === undefined ? test.serial.skip : test.serial;
  possible(`${shell.name} completes commands, options, values and files`, (t) => completes(t, shell, program ?? ''));
}
