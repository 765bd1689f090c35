/** `quorate deploy install`, `uninstall` and `router`: the commands that root runs on a host. */

import { configuredRouter } from '../../../auth/enrolment/router-config.js';
import * as at from '../../../deploy/host/layout.js';
import { hostConfigPaths } from '../../../deploy/host/layout.js';
import { durationMs, path } from '../../../formats/value-schemas.js';
import { parseConfigFile } from '../../../formats/yaml/config-file.js';
import {
  dryRunSetting,
  fileSetting,
  setting,
  switchSetting,
  understoodSetting,
  verboseSetting,
  yesSetting,
} from '../../config/common.js';
import { asHostController } from '../../config/host.js';
import { resolveSettings } from '../../config/resolve.js';
import { configKeysOf, type Described } from '../../description/described.js';
import { agentToInstall } from '../../flags/agent-to-install.js';
import { acceptDowntimeSetting, reachSetting } from '../../flags/deployment.js';
import { givenToken, tokenSettings } from '../../flags/token.js';
import { type Command, defineCommand, requiredArgument } from '../../framework/command.js';
import { nodeSettings, refuseUnusable } from '../controller/node.js';

const loadInstall = () => import('../../../deploy/flows/install.js');

const installSettings = {
  dryRun: dryRunSetting('Run the checks, list what would change, and change nothing'),
  timeoutMs: setting({
    flag: 'timeout',
    placeholder: 'TIME',
    describe: 'How long to wait for each service to become ready',
    defaultText: '60s',
    schema: durationMs(1_000, 3_600_000).default(60_000),
  }),
  yes: yesSetting,
  verbose: verboseSetting(),
} as const;

/** `allCommands` gives the settings that the config file of the host may hold. */
export const deployInstallCommand = (allCommands: () => readonly Described[]): Command =>
  defineCommand({
    path: ['deploy', 'install'],
    summary: 'Install a bundle on this host: its NATS server and its controller, as services',
    description:
      'Run it as root. It checks the host, creates the users quorate and quorate-nats, writes the keys and the configuration below /etc/quorate and two systemd units, starts them, and waits until the controller is reachable through the NATS server. Run it again with the same or a later bundle: it changes only what differs, restarts only the service concerned, and keeps the data and your own settings. It refuses a restart that would cost the cluster its quorum.',
    args: {
      bundle: requiredArgument(
        'BUNDLE',
        'The file that `quorate deploy plan` or `quorate deploy add` made for this host, - for standard input',
        path,
        'file',
      ),
    },
    settings: {
      newKeys: switchSetting({
        flag: 'new-keys',
        describe:
          'Accept a bundle of a new deployment for the same cluster and controller: the keys are replaced, and the data stays',
      }),
      behindNat: switchSetting({
        flag: 'behind-nat',
        describe: 'Install even if the address in the bundle is not on a network interface of this host',
      }),
      acceptsDowntime: acceptDowntimeSetting,
      ...installSettings,
    },
    examples: {
      'What would it do?': 'quorate deploy install ctrl1.bundle --dry-run',
      'Install or update this host': 'quorate deploy install ctrl1.bundle',
    },
    async run(context, given) {
      const checkSettings = (text: string, env: NodeJS.ProcessEnv): void => {
        const file = parseConfigFile(text, hostConfigPaths.controller, configKeysOf(allCommands()));
        refuseUnusable(resolveSettings(nodeSettings, { flags: {}, env, file }));
      };
      await (await loadInstall()).installBundle({ ...context, asHostController }, { ...given, checkSettings });
    },
  });

export const deployUninstallCommand = defineCommand({
  path: ['deploy', 'uninstall'],
  summary: 'Remove the controller and the NATS server from this host, and keep their data',
  description:
    'Run it as root. It stops both services and removes their units, unless that would cost the cluster its quorum. The data, the keys and the settings stay, so `quorate deploy install` brings the same controller back. It does not change the members of the cluster: run `quorate deploy remove` first if the host leaves for good. The package, the system users and a router on this host stay.',
  settings: {
    setsAside: switchSetting({
      flag: 'set-aside',
      describe: `Free the host for another controller: move the data and the backups to ${at.dataAsideFolder}, and the keys and the settings to ${at.configAsideFolder}`,
    }),
    deletesData: switchSetting({
      flag: 'delete-data',
      describe: `Also delete the keys, the settings, and ${at.dataFolder} with its backups; this cannot be undone`,
    }),
    acceptsDowntime: acceptDowntimeSetting,
    dryRun: dryRunSetting('Run the checks, list what would change, and change nothing'),
    yes: yesSetting,
    understood: understoodSetting('ID', 'The id of the controller; needed with --yes and --delete-data'),
    verbose: verboseSetting(),
  },
  examples: {
    'Remove the services': 'quorate deploy uninstall',
    'Reuse the host, and keep the old data': 'quorate deploy uninstall --set-aside',
    'What would be deleted with the data?': 'quorate deploy uninstall --delete-data --dry-run',
  },
  run: async (context, given) => (await loadInstall()).uninstall({ ...context, asHostController }, given),
});

export const deployRouterCommand = defineCommand({
  path: ['deploy', 'router'],
  summary: 'Enrol this machine as a router, and run the reference router as a service',
  description: `Run it as root. It does what \`quorate router enrol\` does, in ${at.routerFolder}, then installs and starts quorate-router.service, and waits until the router has the model. Run it again without a token to update the unit and the rules, or after you have upgraded the package or Node. It restarts the router only if something has changed.\nIf ${hostConfigPaths.router} has \`router.apply\` or \`router.ruleSigners\`, the router is an agent. Its service then runs as root, and may write to the folders of its files; with signers, to most of /etc. If a program that was healthy fails under the rules of --agent, the earlier rules are put back, and the command fails.\nFor a router with wss:// or ws:// addresses, it stores HTTPS_PROXY, HTTP_PROXY and NO_PROXY in a private file. A variable that is not set keeps its stored value, and an empty one removes it.`,
  settings: {
    ...tokenSettings,
    agentFile: fileSetting({
      flag: 'agent',
      describe: 'Install an agent, with the section `router.apply` of this YAML file',
    }),
    signersFile: fileSetting({
      flag: 'rule-signers',
      describe:
        "Install an agent that runs delivered rules if a key of this file has signed them, in the format of OpenSSH's allowed signers",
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
    'An agent whose rules come from git': 'quorate deploy router --token TOKEN --rule-signers allowed_signers',
    'Behind a proxy': 'HTTPS_PROXY=http://proxy.example.com:3128 quorate deploy router --token TOKEN',
    'After an upgrade of the package': 'quorate deploy router',
  },
  async run(context, given) {
    const installed =
      (given.token ?? given.tokenFrom) === undefined ? configuredRouter(hostConfigPaths.router).id : undefined;
    const issued = installed === undefined ? await givenToken(given) : null;
    const readAgent = () => agentToInstall(given);
    await (await import('../../../deploy/flows/install-router.js')).installRouter(context, {
      ...given,
      installed,
      issued,
      readAgent,
      readInstalled: () => agentToInstall({}),
    });
  },
});
