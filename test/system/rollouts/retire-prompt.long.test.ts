/** The advice for retiring an online router depends on whether a rollout is unfinished. */
import test from 'ava';
import { checkoutRoot } from '../../support/checkout.js';
import { findTool, startTerminal } from '../../support/tmux.js';
import { fleet, startPolicyFleet } from './policy-fleet.js';

const terminalTest = findTool('tmux') === undefined ? test.skip : test;

terminalTest('a rollout that begins during the prompt makes `routers retire` ask again', async (t) => {
  t.timeout(120_000);
  const { cluster, quorate, end } = await startPolicyFleet(1);
  t.teardown(end);
  await quorate(`apply -f ${fleet(80)} --wait`);
  const words = `routers retire edge-3 --keep-key --nats ${cluster.natsUrl} --cluster ${cluster.name}`.split(' ');
  const terminal = await startTerminal([process.execPath, `${checkoutRoot}/dist/packed/quorate.js`, ...words]);
  await terminal.waitForText(/Stop it first.*retire this router/s);

  t.is((await quorate(`apply -f ${fleet(81)} --stages 1 --bake 200ms --until-stage 1`)).code, 0);
  await terminal.type('retire edge-3');
  await terminal.sendKeys('Enter');

  await terminal.waitForText(/Retire it before you stop it.*retire this router/s);
  t.is((await quorate('model get router edge-3')).code, 0);
});
