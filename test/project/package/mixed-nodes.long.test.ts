/** Members on different builds of Node agree, and what one has stored opens on the others. */
import path from 'node:path';
import test from 'ava';
import { findTool } from '../../support/checkout.js';
import { callWorkflow, outputOf, quorateOn } from '../../support/cli.js';
import { startCluster } from '../../support/cluster.js';
import { quorateMain, runProcess, startProcess } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { eventually } from '../../support/wait.js';

const nodes = [findTool('node-conda'), process.execPath];
const voters = ['n1', 'n2', 'n3'];
const ids = [...voters, 'r1'];
const declare = nodes.includes(undefined) ? test.skip : test;

declare('directories, snapshots, model hashes and the files of a router move between all Nodes', async (t) => {
  t.timeout(600_000);
  let round = 0;
  // Each process goes through all versions, and then returns to its first one.
  const nodeOf = (id: string) => nodes[(ids.indexOf(id) + round) % nodes.length] ?? '';
  const cluster = await startCluster({
    routers: 1,
    start: (id, args) => startProcess(nodeOf(id), [quorateMain, ...args], { name: id }),
  });
  const quorate = (...words: string[]) => outputOf(quorateOn(cluster, { call: callWorkflow })(...words));
  const onEveryNode = async (...args: string[]) => {
    for (const id of ids) {
      const { code, stdout, stderr } = await runProcess(nodeOf(id), [quorateMain, ...args]);
      t.is(code, 0, stdout + stderr);
    }
  };

  for (round = 1; round <= nodes.length; round++) {
    await Promise.all(ids.map((id) => cluster.restart(id)));
    await cluster.agrees();
    const id = `round-${round}`;
    await quorate('model', 'create', 'service', '--id', id, '--name', `Zürich İß 東京 🚀 ${round}`);
    await eventually(() => cluster.router('r1').logs().includes(id), { what: `the router to get ${id}` });
    await quorate('verify');
  }
  for (const id of voters) {
    const file = path.join(temporaryDirectory('saved'), 'mixed.snapshot');
    await quorate('snapshot', 'save', file, '--node', id);
    await onEveryNode('snapshot', 'inspect', file);
    t.notRegex(cluster.node(id).logs(), /damaged/);
  }
  t.notRegex(cluster.router('r1').logs(), /damaged|router\.model\.ignored/);
  await cluster.stop('n1');
  await onEveryNode('doctor', '--data-dir', cluster.node('n1').dataDirectory);
});
