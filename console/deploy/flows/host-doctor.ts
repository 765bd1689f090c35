/** The checks of `quorate doctor` on a deployed host. Only those of its health need a login and a running cluster. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { hostOf } from '../../../messaging/nats/address.js';
import { ServerInspector } from '../../../messaging/nats/probes/server-inspector.js';
import { expiryInWords, isExpiring } from '../../../messaging/rules/health/judge/certificates.js';
import type { Level } from '../../../messaging/rules/health/judge/level.js';
import { serverProblemOf } from '../../../messaging/rules/health/judge/nats-servers.js';
import { howTo, renewalRemedy } from '../../../messaging/rules/health/word/remedies.js';
import { fail, ok, warn } from '../../../messaging/rules/operations/finding.js';
import { toQuorateError } from '../../../messaging/wire/errors.js';
import type { NatsServerStatus } from '../../../messaging/wire/schemas/hosts.js';
import type { Finding } from '../../../messaging/wire/schemas/operations.js';
import { readCluster } from '../../session/cluster-view.js';
import { type ClientSettings, withSession } from '../../session/session.js';
import type { CommandContext } from '../../terminal/context.js';
import { authorityFile, unitFolder, units } from '../host/layout.js';
import { unitState } from '../host/system.js';

const withoutConnection =
  'If that cannot connect, run `quorate deploy plan`, and install each bundle with `quorate deploy install`.';

export async function hostFindings(config: { get(key: string): unknown }): Promise<readonly Finding[]> {
  if (!existsSync(join(unitFolder, units.controller))) {
    const remedy = 'To bring the controller back, run `quorate deploy install` with its bundle.';
    return [fail('controller-service', `${units.controller} is not installed.`, remedy)];
  }
  const [own = ''] = String(config.get('nats')).split(',');
  const inspector = new ServerInspector({ caFile: authorityFile, handshakeFirst: config.get('tls.first') === true });
  const { status } = await inspector.inspect(own);
  return judgeHost(unitState(units.controller).isActive, status, Date.now());
}

export function judgeHost(isRunning: boolean, server: NatsServerStatus, now: number): readonly Finding[] {
  const place = { name: hostOf(server.address), platform: 'systemd' } as const;
  const { problem, remedy } = serverProblemOf(server, place);
  const expiry = (what: 'certificate' | 'authority', subject: string, at: number | undefined): readonly Finding[] => {
    if (at === undefined) return [];
    const sentence = `${subject} ${expiryInWords(at, now)}.`;
    if (!isExpiring(at, now)) return [ok(what, sentence)];
    const renewal = renewalRemedy(place.platform, what);
    return [at < now ? fail(what, sentence, `${renewal} ${withoutConnection}`) : warn(what, sentence, renewal)];
  };
  return [
    isRunning
      ? ok('controller-service', `${units.controller} is running.`)
      : fail(
          'controller-service',
          `${units.controller} is not running.`,
          `Read its log${howTo([place], 'log')}, and start it${howTo([place], 'start')}.`,
        ),
    server.state === 'up'
      ? ok('nats-server', `NATS server ${server.address} answers.`)
      : fail('nats-server', `${problem}.`, remedy),
    ...expiry('certificate', 'The certificate of the NATS server', server.certificateExpiresAt),
    ...expiry('authority', 'The certificate authority', server.authorityExpiresAt),
  ];
}

export async function healthFindings(context: CommandContext, given: ClientSettings): Promise<readonly Finding[]> {
  const id = given.as;
  const findingOf = (check: string, level: Level, sentence: string, remedy: string): Finding =>
    ({ ok, info: ok, warn, bad: fail })[level](check, sentence, remedy);
  try {
    const { health, facts } = await withSession(context, given, ({ client }) => readCluster(client, given.cluster));
    const state = facts.nodes.get(id)?.status.state;
    const own = state === undefined ? `${id} does not answer.` : `${id} reports the state ${state}.`;
    const level = state === undefined ? 'bad' : state === 'member' || state === 'standalone' ? 'ok' : 'warn';
    return [
      findingOf('controller', level, own, `Read \`journalctl --unit ${units.controller}\`.`),
      findingOf('cluster', health.level, health.sentence, ''),
      ...health.reasons.map((reason) => findingOf(reason.code, reason.level, reason.sentence, reason.remedy)),
    ];
  } catch (error) {
    return [fail('cluster', toQuorateError(error).message, '`quorate check nats` tests the connection.')];
  }
}
