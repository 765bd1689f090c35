/** The packed package runs outside the checkout. `npm run package` also tests a real npm installation and the demo. */
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import test from 'ava';
import { brokenLinks } from '../docs/links.js';
import { testExampleRouter } from './example-router.js';
import { installPackage } from './installed.js';
import { firstSteps } from './journey.js';

test('the package starts with an empty HOME and no compiler: version, controller, write, console, example router', async (t) => {
  t.timeout(300_000);
  const installed = await installPackage('checkout');
  await t.notThrowsAsync(firstSteps(installed));

  const folder = path.join(installed.prefix, 'lib/node_modules/quorate');
  const pages = ['.', 'docs/guides', 'docs/reference', 'docs/design'].flatMap((each) =>
    readdirSync(path.join(folder, each)).flatMap((name) => (name.endsWith('.md') ? path.join(each, name) : [])),
  );
  t.true(pages.length > 10);
  t.deepEqual(
    pages.flatMap((name) => brokenLinks({ name, text: readFileSync(path.join(folder, name), 'utf8') }, folder)),
    [],
  );

  const example = await testExampleRouter(folder);
  t.is(example.code, 0, example.stdout + example.stderr);
  t.regex(example.stdout, /1 test passed/);

  // Routers may be installed without SQLite.
  rmSync(path.join(folder, 'node_modules/better-sqlite3'));
  const library = await import(pathToFileURL(path.join(folder, 'dist/messaging/index.js')).href);
  t.is(typeof library.connectRouter, 'function');
  const controller = await installed.run(['snapshot', 'inspect', 'any']);
  t.is(controller.code, 1);
  t.regex(controller.stderr, /needs the package better-sqlite3.*\n.*upgraded Node.*`npm install better-sqlite3`/);
});
