/** `quorate router`: runs the reference router, which is an agent if its config file has `router.apply`. */

import type { RouterOptions } from '../../../../messaging/clients/router/index.js';
import { makeDirectory } from '../../../../messaging/files/make-directory.js';
import { ExpiryWatch, expiryLookEveryMs, expiryRemedy } from '../../../../messaging/rules/health/judge/expiry-watch.js';
import { softwareVersion } from '../../../../messaging/version.js';
import { identifierSchema } from '../../../../messaging/wire/identifiers.js';
import { spokenVersions } from '../../../../messaging/wire/protocol.js';
import { keepaliveMaxMs } from '../../../../messaging/wire/schemas/router.js';
import { storedProxy } from '../../../auth/enrolment/router-proxy.js';
import { choice, durationMs, text } from '../../../formats/value-schemas.js';
import { connectionOptions } from '../../../session/session.js';
import {
  connectionSettings,
  dryRunSetting,
  logFormatSetting,
  logSettings,
  parentSetting,
  routerDirectorySetting,
  routerNatsSetting,
  setting,
} from '../../config/common.js';
import { settingNames } from '../../config/setting.js';
import { applySetting, signersSetting } from '../../flags/router.js';
import { defineCommand } from '../../framework/command.js';
import { routerLog, runDaemon } from '../../framework/signals.js';

export const routerCommand = defineCommand({
  path: ['router'],
  summary: 'Run a router that follows the model, and can apply its configs to any program',
  description:
    'Runs until SIGTERM or Ctrl-C. It keeps its model and the last good list of controllers in its data directory, and logs every change of the model to stderr: as JSON lines, or as short lines on a terminal.\nWith `router.apply` or `router.ruleSigners` in the config file, it is an agent: it writes the configs to files, reloads your program, checks its health, and restores the previous files after a failure. See docs/guides/agent.md.\nTo list the routers of a cluster, use `quorate routers`.',
  runsUntilStopped: true,
  settings: {
    id: setting({
      ...settingNames('id', 'router.id', 'router'),
      placeholder: 'ID',
      required: true,
      describe: 'Id of the router, unique in the cluster',
      schema: text(identifierSchema),
    }),
    dataDirectory: routerDirectorySetting,
    scope: setting({
      ...settingNames('scope', 'router.scope', 'router'),
      placeholder: 'whole|own',
      describe:
        'Entities to keep: the whole model, or only those that concern this router. A key with the scope own implies own',
      schema: choice(['whole', 'own']).default('whole'),
    }),
    modelAgeMaxMs: setting({
      ...settingNames('max-model-age', 'router.maxModelAge', 'router'),
      placeholder: 'TIME',
      describe: 'Start without a model if the saved one is older than this, such as 12h or 7d',
      defaultText: 'no limit',
      schema: durationMs(1, 3_650 * 86_400_000).optional(),
    }),
    keepaliveMs: setting({
      ...settingNames('keepalive', 'router.keepalive', 'router'),
      placeholder: 'TIME',
      describe:
        'For a metered link: how often an idle router reports, up to 5m. It is offline after three such intervals',
      defaultText: '5s',
      schema: durationMs(5_000, keepaliveMaxMs).optional(),
    }),
    apply: applySetting,
    ruleSigners: signersSetting,
    dryRun: dryRunSetting("Render and check the agent's files, show how they differ, and change nothing"),
    timeoutMs: setting({
      flag: 'timeout',
      placeholder: 'TIME',
      describe: 'With --dry-run: how long to wait for the current model',
      defaultText: '15s for a controller to answer, and 10m for the model',
      schema: durationMs(1_000, 86_400_000).optional(),
    }),
    logFormat: logFormatSetting('router.logFormat'),
    exitWithParent: parentSetting,
    ...connectionSettings,
    nats: routerNatsSetting,
    ...logSettings,
  },
  examples: {
    'A router of the cluster "demo"':
      'quorate router --id edge-1 --data-dir /var/lib/quorate-edge-1 --cluster demo --nats tls://10.0.0.1:4222 --tls-ca ca.pem --nkey-seed-file edge-1.seed',
    'The same from a config file with a `router:` section': 'quorate router --config /etc/quorate/edge-1.yaml',
  },
  async run(context, given) {
    const { servers, ...credentials } = connectionOptions(given);
    const options: RouterOptions = {
      cluster: given.cluster,
      id: given.id,
      servers,
      credentials: { ...credentials, proxyEnv: storedProxy(given.dataDirectory) },
      dataDirectory: given.dataDirectory,
      version: softwareVersion,
      protocol: spokenVersions(context.env),
      // Otherwise the key decides.
      scope: given.scope === 'own' ? 'own' : undefined,
      modelAgeMaxMs: given.modelAgeMaxMs,
      keepaliveMs: given.keepaliveMs,
    };
    const { dryRun, recordPid } = await import('../../../inspect/agent-preview.js');
    const { checkPaths } = await import('../../../agent/machine-check.js');
    const { credsFile, nkeySeedFile, passwordFile, tokenFile, tlsCa, tlsCert, tlsKey } = given;
    const own = [
      context.configFile,
      given.ruleSigners,
      given.dataDirectory,
      credsFile,
      nkeySeedFile,
      passwordFile,
      tokenFile,
      tlsCa,
      tlsCert,
      tlsKey,
    ];
    const site = {
      local: given.apply ?? {},
      signers: given.ruleSigners,
      ownPaths: own.filter((each) => each !== undefined),
    };
    checkPaths(site.local, site.ownPaths);
    if (given.dryRun) return dryRun(context, site, options, given.timeoutMs);
    makeDirectory(given.dataDirectory);
    await recordPid(given.dataDirectory);
    await runDaemon(context, given, async (daemon) => {
      const { RecentLog } = await import('../../../agent/inspection/inspection.js');
      const recent = new RecentLog();
      const log = recent.tee(routerLog(daemon, { cluster: given.cluster, router: given.id }, given.logLevel));
      const expiry = new ExpiryWatch({
        files: credentials,
        now: Date.now,
        changed: (found) => {
          if (found !== null)
            log('warn', 'credentials for NATS expire', { code: 'credentials-expire', found, remedy: expiryRemedy });
        },
      });
      setInterval(() => void expiry.look(), expiryLookEveryMs).unref();
      const { runRouterAgent } = await import('../../../../messaging/clients/router/index.js');
      const { Agent } = await import('../../../agent/index.js');
      const { id: routerId, dataDirectory } = given;
      const agent = await Agent.open(site, { routerId, dataDirectory, env: context.env, log });
      await runRouterAgent({
        ...options,
        signal: daemon.stop,
        log,
        inspect: () => agent.inspect(recent),
        onClient: (client) => agent.attach(client),
      });
      await agent.idle();
    });
  },
});
