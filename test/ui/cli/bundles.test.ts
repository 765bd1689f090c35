/** The bundles of the packed program answer as its source does. */
import test from 'ava';
import { catalogue } from '../../../console/cli/catalogue.js';
import { bundleOf, smallBundles } from '../../../console/local/bundles.js';
import { quorateMain } from '../../../messaging/testing/programs.js';
import { callQuorate } from '../../support/cli.js';
import { runProcess } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

const home = temporaryDirectory('bundles');
const packed = (args: readonly string[]) =>
  runProcess(process.execPath, [quorateMain, ...args], { env: { HOME: home }, timeoutMs: 60_000 });

for (const args of [['--version'], ['--help'], ['help', 'apply'], ['router', '-h'], ['__complete', 'ro'], ['man']])
  test(`quorate ${args.join(' ')} prints the same from the bundle`, async (t) => {
    const [{ code, stdout }, expected] = await Promise.all([packed(args), callQuorate(args)]);
    t.deepEqual({ code, stdout }, { code: 0, stdout: expected.stdout });
  });

for (const words of Object.values(smallBundles).flat())
  test(`the small bundle of quorate ${words} holds its commands`, async (t) => {
    const last = catalogue.commands.findLast(({ path }) => path[0] === words);
    const { code, stderr } = await packed([...(last?.path ?? []), '--config', `${home}/absent.yaml`]);
    t.not(bundleOf([words]), 'program');
    t.is(code, 2);
    t.regex(stderr, /absent\.yaml/);
  });
