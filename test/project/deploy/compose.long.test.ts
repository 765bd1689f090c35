/** Runs the services of the compose file as local processes, with their commands, variables and mounted files. */
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { parse } from 'yaml';
import * as z from 'zod';
import { defaultNatsImage } from '../../../console/deploy/flows/plan-pods.js';
import { checkoutRoot, toolPath } from '../../support/checkout.js';
import { callQuorate } from '../../support/cli.js';
import { reservePort } from '../../support/ports.js';
import { quorateMain, startProcess } from '../../support/process.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { startTerminal } from '../../support/tmux.js';

const waitMs = 120_000;
const serviceSchema = z.object({
  image: z.string(),
  command: z.array(z.string()),
  environment: z.record(z.string(), z.string()).default({}),
  volumes: z.array(z.string()),
  depends_on: z.unknown().optional(),
  profiles: z.array(z.string()).optional(),
});
type Service = z.infer<typeof serviceSchema>;

const text = readFileSync(path.join(checkoutRoot, 'deploy/compose/compose.yaml'), 'utf8');
const {
  nats,
  console: operator,
  ...controllers
} = z
  .object({ nats: serviceSchema, console: serviceSchema })
  .catchall(serviceSchema)
  .parse(parse(text, { merge: true }).services);

/** Copies the mounts of a service into a folder of its own. Returns a function that points paths in a text there. */
function mount({ volumes }: Service, project: string): (text: string) => string {
  const root = temporaryDirectory('container');
  for (const [source = '', target = ''] of volumes.map((volume) => volume.split(':'))) {
    if (source.startsWith('./')) cpSync(path.join(project, source), path.join(root, target), { recursive: true });
    else mkdirSync(path.join(root, target), { recursive: true });
  }
  return (text) => text.replace(/\/(etc|var\/lib)\/quorate/g, (folder) => path.join(root, folder));
}

/** The arguments of `env` that run a service of Quorate's image. */
function argumentsOf(service: Service, project: string, port: number): readonly string[] {
  const environment = { HOME: '/var/lib/quorate', QUORATE_DATA_DIR: '/var/lib/quorate', ...service.environment };
  const variables = Object.entries(environment)
    .map(([name, value]) => `${name}=${value.replace('//nats:4222', `//127.0.0.1:${port}`)}`)
    .map(mount(service, project));
  return ['-i', 'TERM=xterm', 'QUORATE_HTTP=off', ...variables, process.execPath, quorateMain, ...service.command];
}

test('the compose file pins the NATS image that a plan uses', (t) => {
  t.is(nats.image, defaultNatsImage);
});

test('the commands in the header of the compose file start a cluster and open its console', async (t) => {
  t.timeout(3 * waitMs);
  const project = temporaryDirectory('compose');
  const port = await reservePort();
  const init = (/^# +quorate (.*)$/m.exec(text)?.[1] ?? '').replace('--nats-host nats ', '--nats-host 127.0.0.1 ');
  t.is((await callQuorate([...init.split(' '), '--dir', path.join(project, 'quorate-auth')])).code, 0);

  mkdirSync(path.join(project, /^# +mkdir (\S+)/m.exec(text)?.[1] ?? ''));
  const mounted = mount(nats, project);
  const config = mounted('/etc/quorate/nats/nats-server.conf');
  writeFileSync(config, mounted(readFileSync(config, 'utf8')));
  const listen = ['--addr', '127.0.0.1', '--port', String(port)];
  const server = await startProcess(toolPath('nats-server'), [...nats.command.map(mounted), ...listen]);
  t.teardown(async () => void (await server.kill()));
  await server.waitForLog('Server is ready', waitMs);
  for (const [name, service] of Object.entries(controllers)) {
    const controller = await startProcess('env', argumentsOf(service, project, port), { name });
    t.teardown(async () => void (await controller.kill()));
  }

  t.regex(text, /^# +docker compose .* run --rm console$/m);
  t.is(operator.depends_on, undefined);
  t.truthy(operator.profiles, '`up` does not start the console');
  const terminal = await startTerminal(['env', ...argumentsOf(operator, project, port)]);
  t.teardown(() => terminal.kill());
  await terminal.waitForText('3 of 3 voters', waitMs);
  await terminal.sendKeys('q');
  t.is(await terminal.waitForExit(waitMs), 0);
});
