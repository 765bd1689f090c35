/** `quorate check nats`: tests whether the NATS servers meet the needs of a deployment. */
import { identifierSchema } from '../../../../messaging/identifiers.js';
import { plural } from '../../../presentation/format.js';
import { clientSettings, connectionSettings, setting } from '../../config/common.js';
import { choice, durationMs, text } from '../../config/setting.js';
import { findingLines } from '../../output/operation-lines.js';
import { defineCommand, defineGroup } from '../command.js';
import { connectionOptions } from '../session.js';

export const checkGroup = defineGroup({
  path: ['check'],
  summary: 'Test what Quorate depends on',
  examples: [
    {
      comment: 'Do the NATS servers provide what is needed?',
      line: 'quorate check nats --as alice --nats tls://10.0.0.1:4222 --tls-ca ca.pem --nkey-seed-file alice.seed',
    },
  ],
});

export const checkNatsCommand = defineCommand({
  path: ['check', 'nats'],
  summary: 'Test whether the NATS servers provide what a deployment needs',
  description:
    'Connects to each given server with the given credentials, and tests versions, routes between the servers (a message sent to one must arrive at the others), the limits of payload, subscriptions and connections that apply after login, every kind of subject that the role needs, round trips, and TLS, with the days until certificates and credentials expire. Nothing it sends reaches a controller or router; subjects on which somebody would hear it are named, and not tested. Exit code 1 if something fails.',
  settings: {
    role: setting({
      flag: 'role',
      placeholder: 'ROLE',
      group: 'Options',
      choices: ['controller', 'router', 'operator', 'read-only'],
      describe:
        'Whose permissions to test: controller, router, operator, or read-only (an operator who may change nothing)',
      defaultText: 'operator',
      schema: choice(['controller', 'router', 'operator', 'read-only']).default('operator'),
    }),
    id: setting({
      flag: 'id',
      placeholder: 'NAME',
      group: 'Options',
      describe: 'Id of the controller or router, or name of the operator, whose credentials these are',
      defaultText: 'for an operator --as, else "check"',
      schema: text(identifierSchema).optional(),
    }),
    ...connectionSettings,
    as: clientSettings.as,
    context: clientSettings.context,
    timeoutMs: setting({
      ...clientSettings.timeoutMs,
      describe: 'How long to wait for each server',
      defaultText: '5s',
      schema: durationMs(1, 600_000).default(5_000),
    }),
  },
  examples: [
    {
      comment: 'What controller ctrl1 needs, of all three servers',
      line: 'quorate check nats --nats tls://10.0.0.1:4222,tls://10.0.0.2:4222,tls://10.0.0.3:4222 --role controller --id ctrl1 --tls-ca ca.pem --nkey-seed-file ctrl1.seed',
    },
    {
      comment: 'In a nightly script: what is wrong, or will be',
      line: 'quorate check nats --json | jq \'.findings[] | select(.outcome != "ok")\'',
    },
  ],
  async run({ out }, given) {
    const [{ gatherNats }, { judgeNats }] = await Promise.all([
      import('../../../nats-check/gather.js'),
      import('../../../nats-check/judge.js'),
    ]);
    const { role } = given;
    const isOperator = role === 'operator' || role === 'read-only';
    const name = given.id ?? (isOperator ? given.as : 'check');
    const connection = connectionOptions(given);
    const facts = await out.during(
      `Trying ${plural(given.nats.length, 'NATS server')}`,
      gatherNats({ connection, cluster: given.cluster, role, name, timeoutMs: given.timeoutMs }),
    );
    const findings = judgeNats(facts);
    const wrong = findings.filter(({ outcome }) => outcome === 'fail').length;
    const doubtful = findings.filter(({ outcome }) => outcome === 'warn').length;
    if (out.json) {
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
      out.printJson({ role, name, servers, findings });
    } else {
      const servers = plural(facts.servers.length, 'NATS server');
      const verdict =
        wrong > 0
          ? `${out.style('bad', '✖')} ${servers}: ${plural(wrong, 'problem')}`
          : doubtful > 0
            ? `${out.style('warn', '▲')} ${servers}: no problem, ${plural(doubtful, 'warning')}`
            : `${out.style('good', '✔')} ${servers}: everything that ${role} ${name} needs works`;
      out.print([...findingLines(out, findings), '', verdict].join('\n'));
    }
    return wrong === 0 ? 0 : 1;
  },
});
