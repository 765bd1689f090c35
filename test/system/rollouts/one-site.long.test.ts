/** A change of one site costs the same in a fleet of any size. */

import test from 'ava';
import { apply, config, harmful, site, startSites } from './sites.js';

test('a change of one site reads nothing about the others, unless they share its config', async (t) => {
  const { cluster, atOnce, plain, start, loaded } = await startSites(t);
  const files = (second: string) =>
    apply(
      config('one', 80),
      config('two', 80),
      site('shop-1', 'configs: [one]'),
      site('shop-2', `configs: [${second}]`),
    );
  await atOnce(files('two'));
  for (const id of ['shop-1', 'shop-2']) await start(id);
  const answers: string[] = [];
  cluster.connection.subscribe(`quorate.${cluster.name}.inbox.operator.>`, {
    callback: (_error, message) => void answers.push(message.string()),
  });
  await cluster.connection.flush();

  for (const flags of ['--set data.port=81', '--set data.port=82 --stages none']) {
    const { code, stdout } = await plain(`model update config one ${flags}`);
    t.is(code, 0);
    t.regex(stdout, /1 applied, 1 not concerned/);
  }
  await cluster.connection.flush();
  t.true(answers.some((text) => text.includes('shop-1')));
  t.deepEqual(
    answers.filter((text) => text.includes('shop-2')),
    [],
  );

  await atOnce(`${files('one')} --wait`);
  t.like(await plain(`model update config one --set data.port=${harmful}`), { code: 1 });
  t.is(loaded.filter((each) => each.endsWith(` ${harmful}`)).length, 1);
});
