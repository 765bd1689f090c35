/** Follows the changelog from the example `deploy/sites` of release 0.10.0 to the present one. */
import { execSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { parse, stringify } from 'yaml';
import { quorateMain } from '../../../messaging/testing/programs.js';
import { checkoutRoot, findTool } from '../../support/checkout.js';
import { startCluster } from '../../support/cluster.js';
import { runProcess, startQuorate } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

const timeoutMs = 120_000;
const shops = ['shop-1', 'shop-2', 'shop-3'];

(findTool('jq') ? test : test.skip)(
  'sites keep their files when their rule gets other types, and follow again',
  async (t) => {
    t.timeout(5 * timeoutMs);
    const cluster = await startCluster({ controllers: 1 });
    t.teardown(() => cluster.end());
    const cwd = temporaryDirectory('sites');
    const at = (file: string) => path.join(cwd, file);
    execSync(`git archive --prefix=old/ a26d95e1:deploy/sites | tar -xC ${cwd}`, { cwd: checkoutRoot });
    cpSync(path.join(checkoutRoot, 'deploy/sites'), at('new'), { recursive: true });
    const table = `Name,Region,Opening hours\n${shops.map((shop) => `${shop},north,9 to 18\n`).join('')}`;
    for (const example of ['old', 'new']) writeFileSync(at(`${example}/sites.csv`), table);
    writeFileSync(at('quorate'), `#!/bin/sh\nexec ${process.execPath} ${quorateMain} "$@"`, { mode: 0o755 });
    const PATH = `${cwd}:${checkoutRoot}/.tools/bin:${process.env['PATH']}`;
    const env = { PATH, QUORATE_NATS: cluster.natsUrl, QUORATE_CLUSTER: cluster.name };
    const succeed = async (line: string): Promise<string> => {
      const { code, stdout } = await runProcess('sh', ['-c', `${line} 2>&1`], { cwd, env, timeoutMs });
      t.is(code, 0, stdout);
      return stdout;
    };
    const startAgents = (example: string, health: string) =>
      Promise.all(
        shops.map(async (shop) => {
          const { shop: shipped } = parse(readFileSync(at(`${example}/agent.yaml`), 'utf8')).router.apply;
          const file = at(`${shop}.conf`);
          const rule = {
            ...shipped,
            ...(shipped.files
              ? { files: { [file]: Object.values(shipped.files)[0] }, folder: at(`${shop}.d`) }
              : { file }),
            checkPaths: 'copies',
            check: 'true',
            reload: 'true',
            health: `${health} ${file}`,
            probation: '1s',
          };
          writeFileSync(at(`${shop}.yaml`), stringify({ router: { apply: { shop: rule } } }));
          const words = ['router', '--id', shop, '--config', `${shop}.yaml`, '--data-dir', shop];
          const agent = await startQuorate(words, { cwd, env });
          t.teardown(async () => void (await agent.stop()));
          await agent.waitForLog('the model has', timeoutMs);
          return agent;
        }),
      );
    const files = () => shops.map((shop) => readFileSync(at(`${shop}.conf`), 'utf8'));

    const agents = await startAgents('old', 'test -s');
    await succeed('old/pipeline --wait');
    await succeed('quorate rollout policy set --stages 1,25%,100% --bake 1s');
    const before = files();
    await Promise.all(agents.map((agent) => agent.stop()));

    await startAgents('new', 'grep -q "$QUORATE_REVISION"');
    await succeed('until [ "$(quorate routers | grep -c unhealthy)" -ge 3 ]; do sleep 0.2; done');
    t.deepEqual(files(), before);
    await succeed('new/pipeline');
    t.true(files().every((text, index) => text !== before[index] && text.includes('9 to 18')));
    t.notRegex(await succeed('quorate routers'), /unhealthy/);
  },
);
