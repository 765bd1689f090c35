/** Reads the registers and contacts the servers for the `ServerAudit`. */
import { isIPv6 } from 'node:net';
import { hostOf } from '../../../../messaging/nats/address.js';
import { readSigningSeed } from '../../../../messaging/nats/credentials/credential-files.js';
import { tryLogin } from '../../../../messaging/nats/probes/login-trial.js';
import { ServerInspector } from '../../../../messaging/nats/probes/server-inspector.js';
import { readGreeting } from '../../../../messaging/nats/probes/server-probe.js';
import { entryIdOf, isInAccount, isValidKey } from '../../../../messaging/rules/registers/key-register.js';
import { levelOfEntries, witnessCreds } from '../../../../messaging/rules/registers/revocation-level.js';
import { leafServerName } from '../../../../messaging/wire/schemas/hosts.js';
import { type KeyEntry, keyPageMax } from '../../../../messaging/wire/schemas/keys.js';
import { keyEntries } from '../../../model/index.js';
import type { Context } from '../../context/index.js';
import type { KeyRegister } from './register.js';
import type { AuditResult, AuditSources, AuditTarget } from './server-audit.js';

/** A leaf node may be behind a slow link. */
const answerMaxMs = 10_000;

export function auditSources(context: Context, register: KeyRegister): AuditSources {
  const { config, state, storage, hostWatch, cluster, nodeId } = context;
  // A leaf node always sends its greeting before the TLS handshake.
  const leafTls = { ...config.nats.tls, handshakeFirst: false };
  const inspector = new ServerInspector(leafTls, answerMaxMs);
  let known: string | undefined;
  const account = (): string => (known ??= register.account());

  async function tryWitness({ url, leaf }: AuditTarget, level: number): Promise<AuditResult['state']> {
    if (level === 0 || config.routerSigningKeyFile === undefined) return 'current';
    const { outcome } = await tryLogin(url, {
      name: `quorate ${cluster} ${nodeId} audit`,
      creds: witnessCreds(readSigningSeed(config.routerSigningKeyFile), account(), level),
      tls: leaf === undefined ? config.nats.tls : leafTls,
      connectTimeoutMs: answerMaxMs,
    });
    return ({ accepted: 'outdated', refused: 'current', away: 'away' } as const)[outcome];
  }

  function recordExpiry({ url, leaf }: AuditTarget, certificateExpiresAt: number | undefined): void {
    const entries = register
      .hosts()
      .entries.filter(({ kind, name, address }) =>
        kind === 'leaf' ? name === leaf : leaf === undefined && address === hostOf(url),
      )
      .map((entry) => ({ ...entry, certificateExpiresAt }));
    // The next test records it if the cluster takes no writes now.
    register.recordHosts({ entries, revocationLevel: 0 }).catch(() => undefined);
  }

  return {
    isLeading: () => state.isLeading,
    read() {
      const held = state.isLeading && state.hasModel ? storage.model.record('hosts', account()) : undefined;
      if (held === undefined) return null;
      const leaves = held.entries.flatMap(({ name, address = '', leaf, certificateExpiresAt }) => {
        if (leaf === undefined) return [];
        const links = keyEntries(storage.model, { role: 'leaf', name });
        const url = `tls://${isIPv6(address) ? `[${address}]` : address}:${leaf.port}`;
        return links.some((key) => isValidKey(key) && isInAccount(key, account()))
          ? { url, leaf: name, certificateExpiresAt }
          : [];
      });
      return { targets: [...(hostWatch?.usableServers() ?? []), ...leaves], level: held.revocationLevel };
    },
    registerLevel: async () => levelOfEntries((await allKeys(context)).filter((key) => isInAccount(key, account()))),
    idOf: async ({ url }) => (await readGreeting(url, answerMaxMs))?.server_id,
    async test(target, level) {
      let { certificateExpiresAt, id } = target;
      if (target.leaf !== undefined) {
        const { status, id: seenId } = await inspector.inspect(target.url);
        // From here, the private address of a site may lead to another server.
        const isExpired = (status.certificateExpiresAt ?? Number.POSITIVE_INFINITY) < context.clock.now();
        if (status.name !== leafServerName(target.leaf) || (status.state !== 'up' && !isExpired))
          return { state: 'away' };
        certificateExpiresAt = status.certificateExpiresAt;
        id = seenId;
      }
      recordExpiry(target, certificateExpiresAt);
      return { state: await tryWitness(target, level), certificateExpiresAt, id };
    },
  };
}

/** Yields between pages, so that a large register delays no heartbeat. */
async function allKeys({ storage, clock }: Context): Promise<readonly KeyEntry[]> {
  const all: KeyEntry[] = [];
  for (;;) {
    const last = all.at(-1);
    const page = keyEntries(storage.model, undefined, { after: last && entryIdOf(last), limit: keyPageMax });
    all.push(...page);
    if (page.length < keyPageMax) return all;
    await new Promise<void>((resolve) => clock.after(0, resolve));
  }
}
