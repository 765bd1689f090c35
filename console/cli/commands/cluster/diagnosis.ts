/** `quorate check nats` and `quorate support-bundle`: gather what a diagnosis needs. */

import { holderOfCreds } from '../../../../messaging/nats/credentials/creds.js';
import { identifierSchema } from '../../../../messaging/wire/identifiers.js';
import { hostConfigPaths, units } from '../../../deploy/host/layout.js';
import { durationMs, path, text } from '../../../formats/value-schemas.js';
import { checkedRoles, type Role } from '../../../inspect/nats-check/facts.js';
import { plural } from '../../../presentation/format.js';
import { connectionOptions } from '../../../session/session.js';
import { checkLines } from '../../../terminal/operation-lines.js';
import {
  clientSettings,
  connectionSettings,
  controllerIdFlag,
  fileSetting,
  setting,
  verboseSetting,
  yesSetting,
} from '../../config/common.js';
import { choiceValue, repeated, timeValue } from '../../config/setting.js';
import { defineCommand, defineGroup } from '../../framework/command.js';

export const checkGroup = defineGroup({
  path: ['check'],
  summary: 'Test the services that Quorate depends on',
  examples: {
    'Do the NATS servers provide what is needed?':
      'quorate check nats --as alice --nats tls://10.0.0.1:4222 --tls-ca ca.pem --nkey-seed-file alice.seed',
  },
});

/**
 * A hidden setting that reads the id of a service from the same variable and config key as `quorate node` or
 * `quorate router`.
 */
const configuredId = (env: string, key: string) =>
  setting({
    env,
    key,
    hidden: true,
    describe: 'Id of the service whose credentials these are',
    schema: text(identifierSchema).optional(),
  });

interface Named {
  readonly role?: Role | undefined;
  readonly id?: string | undefined;
  readonly as?: string | undefined;
  readonly controllerId?: string | undefined;
  readonly routerId?: string | undefined;
  readonly credsFile?: string | undefined;
}

/**
 * Determines the role and name of the owner of the tested credentials. Credentials from a context, or used with --as,
 * are assumed to be an operator's, unless the creds file names its owner.
 */
function holderOf(given: Named, isContext: boolean): { readonly role: Role; readonly name: string } {
  const held = holderOfCreds(given.credsFile);
  if (held !== null && (given.id ?? given.as ?? held.name) === held.name)
    return { role: given.role ?? (held.speaker === 'admin' ? 'operator' : held.speaker), name: held.name };
  const ids = { controller: given.controllerId, router: given.routerId };
  const service = (['controller', 'router'] as const).find((each) => ids[each] !== undefined);
  const role = given.role ?? (isContext || given.as !== undefined ? undefined : service) ?? 'operator';
  const isService = role === 'controller' || role === 'router';
  return { role, name: given.id ?? (isService ? (ids[role] ?? 'check') : clientSettings.as.schema.parse(given.as)) };
}

export const checkNatsCommand = defineCommand({
  path: ['check', 'nats'],
  summary: 'Test whether the NATS servers provide what a deployment needs',
  description:
    'Connects to each given server with the given credentials, and tests versions, routes between the servers (a message sent to one must arrive at the others), the limits of payload, subscriptions and connections that apply after login, every kind of subject that the role needs, round trips, and TLS, with the days until certificates and credentials expire. Nothing it sends reaches a controller or router; subjects on which a message would reach one are listed, and not tested. On the host of a controller or router it needs no options: it reads the config file in /etc/quorate, and tests as that service. Exit code 1 if something fails.',
  readsHostConfig: true,
  settings: {
    role: setting({
      flag: 'role',
      placeholder: 'ROLE',
      describe:
        'Whose permissions to test: controller, router, operator, or read-only (an operator who may change nothing). A config file with `node.id` or `router.id` implies the role of that service, and a creds file from `quorate auth` implies the role of its owner',
      defaultText: 'operator',
      ...choiceValue(checkedRoles),
    }),
    id: setting({
      flag: 'id',
      placeholder: 'NAME',
      describe:
        'Id of the controller or router, or name of the operator, whose credentials these are; `node.id` or `router.id` of the config file also gives it',
      defaultText: 'for an operator --as, else "check"',
      schema: text(identifierSchema).optional(),
    }),
    controllerId: configuredId(controllerIdFlag.env, controllerIdFlag.key),
    routerId: configuredId('QUORATE_ROUTER_ID', 'router.id'),
    routerDirectory: setting({
      key: 'router.dataDir',
      hidden: true,
      describe: 'Data directory of the router, which may hold its proxy',
      schema: path.optional(),
    }),
    ...connectionSettings,
    as: setting({ ...clientSettings.as, schema: text(identifierSchema).optional() }),
    context: clientSettings.context,
    timeoutMs: setting({
      ...clientSettings.timeoutMs,
      describe: 'How long to wait for each server',
      defaultText: '5s, or 30s for a router',
      schema: durationMs(1, 600_000).optional(),
    }),
    verbose: verboseSetting(),
  },
  examples: {
    'On the host of a controller or router, as root': 'quorate check nats',
    'Test all three servers as controller ctrl1':
      'quorate check nats --nats tls://10.0.0.1:4222,tls://10.0.0.2:4222,tls://10.0.0.3:4222 --role controller --id ctrl1 --tls-ca ca.pem --nkey-seed-file ctrl1.seed',
    'In a nightly script: list the problems and warnings':
      'quorate check nats --json | jq \'.findings[] | select(.outcome != "ok")\'',
  },
  async run({ out, target, variablesAdvice }, given) {
    const [{ gatherNats }, { judgeNats, serverCount }, { unreadableFindings }, { storedProxy }] = await Promise.all([
      import('../../../inspect/nats-check/gather.js'),
      import('../../../inspect/nats-check/judge.js'),
      import('../../../deploy/host/unit-access.js'),
      import('../../../auth/enrolment/router-proxy.js'),
    ]);
    const { role, name } = holderOf(given, (target?.context ?? null) !== null);
    const connection = { ...connectionOptions(given), proxyEnv: storedProxy(given.routerDirectory) };
    const { timeoutMs = role === 'router' ? 30_000 : 5_000 } = given;
    const facts = await out.during(
      `Trying ${plural(given.nats.length, 'NATS server')}`,
      gatherNats({ connection, cluster: given.cluster, role, name, timeoutMs }),
    );
    const { credsFile, nkeySeedFile, tokenFile, passwordFile, tls } = connection;
    const files = [credsFile, nkeySeedFile, tokenFile, passwordFile, tls?.caFile, tls?.certFile, tls?.keyFile];
    const isService = role === 'router' || role === 'controller';
    const findings = [
      ...judgeNats(facts),
      ...(isService ? unreadableFindings(units[role], hostConfigPaths[role], files) : []),
    ];
    const wrong = findings.filter(({ outcome }) => outcome === 'fail').length;
    if (wrong > 0 && variablesAdvice !== undefined) out.warn(variablesAdvice);
    const warnings = findings.filter(({ outcome }) => outcome === 'warn').length;
    const servers = facts.servers.map(({ url, probe, connection: entered }) => {
      const value = probe.ok ? probe.value : null;
      return {
        url,
        version: value?.info.version ?? null,
        serverName: value?.info.server_name ?? null,
        cluster: value?.info.cluster ?? null,
        maxPayload: value?.info.max_payload ?? null,
        tls: value === null ? null : value.tls !== null,
        roundTripMs: entered?.ok === true ? entered.roundTripMs : null,
      };
    });
    const tried = plural(serverCount(facts), 'NATS server');
    const verdict =
      wrong > 0
        ? `${out.style('bad', '✖')} ${tried}: ${plural(wrong, 'problem')}`
        : warnings > 0
          ? `${out.style('warn', '▲')} ${tried}: no problem, ${plural(warnings, 'warning')}`
          : `${out.style('good', '✔')} ${tried}: everything that ${role} ${name} needs works`;
    out.result({ role, name, servers, findings }, () => [...checkLines(out, findings, given.verbose), '', verdict]);
    return wrong === 0 ? 0 : 1;
  },
});

export const supportBundleCommand = defineCommand({
  path: ['support-bundle'],
  summary: 'Collect diagnostic data into one archive, without secrets',
  description:
    'Contains status, health, members, operations, routers, the history of events with its incidents, the events and metrics received while it listens, the last changes of the model, the configuration without secrets, and the logs you name. For entities, it contains only kind, id, name and version. It also works if the cluster is down, and says what could not be collected, and why.',
  settings: {
    output: fileSetting({
      flag: 'output',
      alias: 'o',
      describe: 'Where to write it',
      defaultText: './quorate-support-CLUSTER-TIME.tar.gz',
    }),
    listenMs: setting({
      flag: 'listen',
      describe: 'How long to listen to events and metrics',
      ...timeValue({ min: 0, max: 600_000, byDefault: 10_000 }),
    }),
    logs: setting({
      flag: 'log',
      placeholder: 'FILE',
      repeatable: true,
      completes: 'file',
      describe: 'Include this log of a controller, router or nats-server (at most the last 8 MiB)',
      schema: repeated(path),
    }),
    yes: yesSetting,
    ...clientSettings,
  },
  examples: {
    'Everything available over NATS': 'quorate support-bundle',
    'With the log of the controller on this machine':
      'journalctl -u quorate-controller > ctrl1.log; quorate support-bundle --log ctrl1.log --listen 60s',
  },
  run: async (context, given) =>
    (await import('../../../inspect/support-bundle.js')).writeSupportBundle(context, given),
});
