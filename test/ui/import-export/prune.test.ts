/** What `quorate apply` deletes, and the order of its writes. Uses a real controller. */
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import type { Entity } from '../../../messaging/index.js';
import { callQuorate } from '../../support/cli.js';
import { startCluster, type TestCluster } from '../../support/cluster.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

const folder = temporaryDirectory('prune');
let cluster: TestCluster;

test.before(async () => {
  cluster = await startCluster({ controllers: 1 });
  await cluster.waitUntil((all) => [...all.values()].some(({ gates }) => gates.includes('typed-config')), 'gates');
});

const run = (line: string) =>
  callQuorate(line.split(' '), {
    env: { QUORATE_NATS: cluster.natsUrl, QUORATE_CLUSTER: cluster.name },
    cwd: folder,
    timeoutMs: 60_000,
  });

function write(name: string, text: string): void {
  mkdirSync(path.dirname(path.join(folder, name)), { recursive: true });
  writeFileSync(path.join(folder, name), text);
}

async function entitiesOf(kind: string): Promise<readonly Entity[]> {
  return JSON.parse((await run(`model list ${kind} --json`)).stdout).entities;
}

const services = async (): Promise<string> =>
  (await entitiesOf('service')).map(({ id, name }) => `${id}=${name}`).join(' ');

/** Applies services that are given as `ID=NAME`, and more documents. */
function sync(pairs: string, more = '') {
  const documents = pairs.split(' ').map((pair) => `---\nkind: service\nid: ${pair.replace('=', '\nname: ')}\n`);
  write('names.yaml', documents.join('') + more);
  return run('apply -f names.yaml --applyset names --prune --yes');
}

const undo = (output: string) => run(`${/Undo it with: quorate (.*)/.exec(output)?.[1]} --yes`);

test.serial('a chain, a swap and a rotation of names are applied in any order, and undone', async (t) => {
  const first = 'a=x b=y c=z';
  await sync(first);
  for (const wanted of ['a=y b=z c=new', 'c=new b=z a=y', 'a=y b=x c=z', 'c=x a=y b=z']) {
    const { stdout, stderr } = await sync(wanted);
    t.is(await services(), wanted.split(' ').sort().join(' '), stderr);
    t.notRegex(stdout, /replaced/);
    const undone = await undo(stdout);
    t.is(await services(), first, undone.stderr);
  }
});

test.serial('a new entity takes the name of a pruned one, and the references to that name', async (t) => {
  const policy = '---\nkind: policy\nname: p\nspec: { type: Dial, serviceRoles: ["@web"] }\n';
  await sync('web=web', policy);
  const { stdout, stderr } = await sync('next=web', policy);
  t.regex(stdout, /✔ 1 created, 1 updated, 1 deleted/, stderr);
  t.is(await services(), 'next=web');
  t.like(await entitiesOf('policy'), [{ spec: { serviceRoles: ['@next'] } }]);
  const undone = await undo(stdout);
  t.is(await services(), 'web=web', undone.stderr);
  t.like(await entitiesOf('policy'), [{ spec: { serviceRoles: ['@web'] } }]);
});

test.serial('a new entity takes the id of a pruned one, but not the name of one outside the set', async (t) => {
  await sync('shop=old');
  await sync('a=x', '---\nkind: service\nname: shop\n');
  t.is(await services(), 'a=x shop=shop');
  await run('model create service --id foreign --name foreign');
  t.regex((await sync('a=foreign')).stderr, /names\.yaml:2: .*called foreign.*nothing was changed/);
  await run('model delete service foreign --yes');
});
