/** `quorate deploy router`: makes this machine a router of the cluster, or updates its service. */
import { existsSync } from 'node:fs';
import { fail } from '../../../../messaging/rules/operations/finding.js';
import type { Finding } from '../../../../messaging/wire/schemas/operations.js';
import { configuredRouter } from '../../../admin/auth/router-config.js';
import { agentFindings } from '../../../deploy/agent-unit.js';
import * as at from '../../../deploy/layout.js';
import { hostConfigPaths } from '../../../deploy/layout.js';
import { fileSetting, setting } from '../../config/common.js';
import { reachSetting } from '../auth/common.js';
import { defineCommand } from '../command.js';
import { givenToken, tokenSettings } from '../routers/given-token.js';
import { agentToInstall } from './agent.js';
import { installer, installSettings, Report } from './install.js';

export const deployRouterCommand = defineCommand({
  path: ['deploy', 'router'],
  summary: 'Enrol this machine as a router, and run the reference router as a service',
  description: `Run it as root. It does what \`quorate router enrol\` does, in ${at.routerFolder}, then installs and starts quorate-router.service, and waits until the router has the model. Run it again without a token to update the unit and the rules, or after you have upgraded the package or Node. It restarts the router only if something has changed.\nIf ${hostConfigPaths.router} has \`router.apply\`, the router is an agent. Its service then runs as root, and may write to the folders of its files.`,
  settings: {
    ...tokenSettings,
    agentFile: fileSetting({
      flag: 'agent',
      describe: 'Install an agent, with the section `router.apply` of this YAML file',
    }),
    servers: setting({
      ...reachSetting,
      env: undefined,
      key: undefined,
      describe: 'New addresses of the NATS servers, if the router can reach none of those that it knows',
      defaultText: 'those of the token, or of the installed router',
    }),
    ...installSettings,
  },
  examples: {
    'On the router, as root': 'quorate deploy router --token TOKEN',
    'An agent that configures another program': 'quorate deploy router --token TOKEN --agent agent.yaml',
    'After an upgrade of the package': 'quorate deploy router',
  },
  async run({ out, signal }, given) {
    const installed =
      (given.token ?? given.tokenFrom) === undefined ? configuredRouter(hostConfigPaths.router).id : undefined;
    const issued = installed === undefined ? await givenToken(given) : null;
    const token = issued && { ...issued, servers: [...(given.servers ?? issued.servers)] };
    const id = token?.router ?? String(installed);
    const { enrol } = await import('../../../admin/auth/enrol.js');
    const host = await installer();
    const report = new Report(out, id, given);
    report.require([...host.systemFindings(), ...(token === null ? [] : otherRouterFindings(token))]);
    const agent = await agentToInstall(given.agentFile);
    report.check(agent === null ? [] : agentFindings(agent));
    const service = host.routerService(token, agent, given.servers);
    const { user } = service;
    report.apply(host.userChanges(service));
    // Gives the folder to the service user. This also runs after a failure, because a router that is already running
    // must be able to read the files that were written.
    const handOver = (): void => {
      if (existsSync(at.routerFolder))
        host.run('chown', '--recursive', '--no-dereference', `${user}:${user}`, at.routerFolder);
    };
    if (token !== null) {
      if (!given.dryRun) await out.during('Enrolling', enrol(token, at.routerFolder, Date.now())).finally(handOver);
      else out.note('Whether the token is still unused shows only when the router enrols.');
      report.apply([
        { key: 'enrolment', title: `enrol ${token.router} in ${at.routerFolder}`, apply: () => undefined },
      ]);
    } else if (!given.dryRun) handOver();
    report.apply(host.changesFor([service]));
    const patience = { timeoutMs: given.timeoutMs, signal };
    await report.end(() => out.during(`Waiting for ${id}`, host.awaitRouter(id, patience)));
  },
});

function otherRouterFindings(token: { readonly cluster: string; readonly router: string }): readonly Finding[] {
  const file = hostConfigPaths.router;
  if (!existsSync(file)) return [];
  const { cluster, id } = configuredRouter(file);
  if (cluster === token.cluster && id === token.router) return [];
  return [
    fail(
      'installed',
      `${file} belongs to another router`,
      `To reuse this machine, run \`systemctl disable --now quorate-router\`, and move ${file} and ${at.routerFolder} away.`,
    ),
  ];
}
