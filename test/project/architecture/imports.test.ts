import { globSync, readFileSync } from 'node:fs';
import test from 'ava';
import { build } from 'esbuild';
import { importsOf, violationsIn } from './imports.js';
import { checkCheckout } from './main.js';

test('no file in the checkout violates the import rules', (t) => {
  const { files, violations } = checkCheckout();
  t.true(files > 10);
  t.deepEqual(violations, []);
});

test('every file among the commands defines a command, except for their table', (t) => {
  const definesNone = (file: string) => !/define\w*Command/u.test(readFileSync(file, 'utf8'));
  t.deepEqual(globSync('console/cli/commands/**/*.ts').filter(definesNone).sort(), [
    'console/cli/commands/index.ts',
    'console/cli/commands/table.ts',
  ]);
});

test('what describes the commands loads no schema, no client and no command', async (t) => {
  const { metafile } = await build({
    entryPoints: ['console/cli/questions.ts', ...globSync('console/cli/description/*.ts')],
    // The bundler replaces the catalogue with its value.
    external: ['*/catalogue.js'],
    packages: 'external',
    platform: 'node',
    format: 'esm',
    bundle: true,
    outdir: 'unused',
    write: false,
    metafile: true,
  });
  const imports = Object.values(metafile.inputs).flatMap((file) => file.imports.map(({ path }) => path));
  const packages = imports.filter((path) => !/^(node:|\.|console\/|messaging\/)/.test(path));
  t.deepEqual([...new Set(packages)].sort(), [
    '@exodus/bytes/encoding-lite.js',
    'damerau-levenshtein',
    'get-east-asian-width',
    'lru-cache',
    'yargs/helpers',
  ]);
  t.deepEqual(
    imports.filter((path) => /\/(commands|schemas|clients|nats)\//.test(path)),
    [],
  );
});

test('the library, which is not bundled, loads only packages that npm installs with it', async (t) => {
  const { exports, dependencies } = JSON.parse(readFileSync('package.json', 'utf8'));
  const entries = Object.values<{ default?: string }>(exports).flatMap((each) => each.default ?? []);
  const { metafile } = await build({
    entryPoints: entries.map((file) => file.replace(/^\.\/dist\/(.*)\.js$/, '$1.ts')),
    packages: 'external',
    platform: 'node',
    format: 'esm',
    bundle: true,
    outdir: 'unused',
    write: false,
    metafile: true,
  });
  const packages = Object.entries(metafile.inputs).flatMap(([file, { imports }]) =>
    imports.flatMap(({ path }) => (/^(node:|\.|messaging\/)/.test(path) ? [] : { file, path })),
  );
  const isInstalled = (path: string) => Object.keys(dependencies).some((name) => `${path}/`.startsWith(`${name}/`));
  t.true(packages.some(({ path }) => path === 'nats'));
  t.deepEqual(
    packages.filter(({ path }) => !isInstalled(path)),
    [],
  );
});

const refused: readonly (readonly [file: string, source: string])[] = [
  ['messaging/index.ts', "import { x } from '../node/raft/index.js';"],
  ['messaging/wire/schemas/api.ts', "export * from '../../console/theme.js';"],
  ['messaging/util/poll.ts', "import { x } from '../wire/errors.js';"],
  ['messaging/wire/subjects.ts', "import { x } from '../nats/connection.js';"],
  ['messaging/nats/connection.ts', "import type { X } from '../clients/api/client.js';"],
  ['messaging/clients/router/client.ts', "import { x } from '../../rules/health/limits.js';"],
  ['node/raft/core.ts', "import { subjectsOf } from '../../messaging/index.js';"],
  ['node/raft/core.ts', "import type { Subjects } from '../../messaging/index.js';"],
  ['node/raft/core.ts', "import assert from 'node:assert';"],
  ['node/raft/core.ts', "import {\n  z,\n} from 'zod';"],
  ['node/raft/core.ts', "const fs = await import('node:fs');"],
  ['node/raft/core.ts', "import { Store } from '../storage/types.js';"],
  ['node/model/machine.ts', "import { Member } from '../member/member.js';"],
  ['node/storage/log.ts', "import { Server } from '../server/index.js';"],
  ['node/member/member.ts', "import { serve } from '../server/index.js';"],
  ['node/workflows/join.ts', "import '../server/index.js';"],
  ['node/server/api/index.ts', "import { App } from '../../../console/tui/screens/app.js';"],
  ['node/server/cluster/operations/index.ts', "import type { ApiServer } from '../../api/index.js';"],
  ['node/server/config.ts', "import type { History } from './history/index.js';"],
  ['node/server/run.ts', "import { startCluster } from '../../test/support/cluster.js';"],
  ['console/tui/screens/app.tsx', "import { startNode } from '../../../node/main.js';"],
  ['console/tui/screens/app.tsx', "const { startNode } = await import('../../../node/main.js');"],
  ['console/cli/commands/controller/node.ts', "import { startNode } from '../../../../node/main.js';"],
  ['console/presentation/format.ts', "import type { Theme } from '../tui/theme.js';"],
  ['console/auth/static/reload.ts', "import { main } from '../../cli/index.js';"],
  ['console/tui/screens/app.tsx', "import { main } from '../../cli/index.js';"],
  ['console/deploy/flows/plan.ts', "import type { Setting } from '../../cli/config/setting.js';"],
  ['console/cli/commands/controller/recover.ts', "import { x } from '../../../data-directory/recover.js';"],
  ['console/agent/index.ts', "import { idOf } from '../deploy/system.js';"],
  ['console/agent/index.ts', "import { clean } from '../presentation/text.js';"],
  ['console/loose.ts', ''],
  ['scripts/other.ts', ''],
];

for (const [file, source] of refused) {
  test(`refused: ${file} with ${JSON.stringify(source)}`, (t) => {
    t.is(violationsIn(file, source).length, 1);
  });
}

const allowed: readonly (readonly [file: string, source: string])[] = [
  ['messaging/nats/connection.ts', "import { connect } from 'nats';\nimport { x } from './errors.js';"],
  ['node/raft/core.ts', "import { Progress } from './progress.js';"],
  [
    'node/raft/core.ts',
    "// import { z } from 'zod';\n/* import fs from 'node:fs'; */\nconst text = '// not a comment';",
  ],
  ['node/server/api/index.ts', "import { Member } from '../../member/member.js';"],
  ['console/tui/screens/app.tsx', "import { subjectsOf } from '../../../messaging/wire/subjects.js';"],
  ['console/cli/commands/controller/node.ts', "const { startNode } = await import('../../../../node/main.js');"],
  ['test/e2e/kill.test.ts', "import { Core } from '../../node/raft/index.js';"],
];

for (const [file, source] of allowed) {
  test(`allowed: ${file} with ${JSON.stringify(source)}`, (t) => {
    t.deepEqual(violationsIn(file, source), []);
  });
}

test('each import is reported with its line, its specifier, and whether it is lazy', (t) => {
  t.deepEqual(importsOf("/* one\n two */\nimport a from 'a';\n\nexport { b } from './b.js';\nvoid import('./c.js');"), [
    { specifier: 'a', line: 3, isLazy: false },
    { specifier: './b.js', line: 5, isLazy: false },
    { specifier: './c.js', line: 6, isLazy: true },
  ]);
});
