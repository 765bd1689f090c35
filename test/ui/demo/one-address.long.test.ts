/** Runs the tour's staged rollout where 127.0.0.1 is the only loopback address, as on macOS. */
import test from 'ava';
import { isolated, isolationRefused } from '../../project/hosts/isolated.js';
import { checkoutRoot } from '../../support/checkout.js';
import { quorateMain, runProcess } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';

const script = `
  ip address del 127.0.0.1/8 dev lo && ip address add 127.0.0.1/32 dev lo || exit 99
  trap '"$@" demo --stop' EXIT
  "$@" demo --keep --controllers 1 || exit 99
  QUORATE_CONFIG=$XDG_STATE_HOME/quorate/demo/quorate.yaml "$@" apply -f deploy/tcp-router/fleet --stages 1,3,100% --bake 2s
`;

(isolationRefused() === null ? test : test.skip)(
  'with one loopback address, the first stage passes, and the second is undone',
  async (t) => {
    t.timeout(180_000);
    const [program, ...args] = isolated(['sh', '-c', script, 'sh', process.execPath, quorateMain]);
    const env = { XDG_STATE_HOME: temporaryDirectory('state'), XDG_CONFIG_HOME: temporaryDirectory('config') };
    const { code, stdout, stderr } = await runProcess(program, args, { cwd: checkoutRoot, env, timeoutMs: 150_000 });
    const shown = stderr + stdout;
    t.is(code, 1, shown);
    t.regex(shown, /stage 2 of 3/);
    t.regex(shown, /router3.*port 8443 is in use/);
    t.regex(shown, /stopped and undone; 2 routers never had the change/);
  },
);
