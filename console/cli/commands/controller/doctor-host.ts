/** The checks of `quorate doctor` on a deployed host. They need no login, so they also work when the cluster is down. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { hostOf } from '../../../../messaging/nats/address.js';
import { ServerInspector } from '../../../../messaging/nats/server-inspector.js';
import { expiryInWords, isExpiring } from '../../../../messaging/rules/health/certificates.js';
import { serverProblemOf } from '../../../../messaging/rules/health/nats-servers.js';
import { howTo, renewalRemedy } from '../../../../messaging/rules/health/remedies.js';
import { fail, ok, warn } from '../../../../messaging/rules/operations/finding.js';
import type { NatsServerStatus } from '../../../../messaging/wire/schemas/hosts.js';
import type { Finding } from '../../../../messaging/wire/schemas/operations.js';
import { authorityFile, hostConfigPaths, unitFolder, units } from '../../../deploy/layout.js';
import { unitState } from '../../../deploy/system.js';
import { loadConfigFile } from '../../config/file.js';

const withoutConnection =
  'If that cannot connect, run `quorate deploy plan`, and install each bundle with `quorate deploy install`.';

export async function hostFindings(): Promise<readonly Finding[]> {
  if (!existsSync(join(unitFolder, units.controller))) {
    const remedy = 'To bring the controller back, run `quorate deploy install` with its bundle.';
    return [fail('controller-service', `${units.controller} is not installed.`, remedy)];
  }
  const config = loadConfigFile(hostConfigPaths.controller, null);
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
