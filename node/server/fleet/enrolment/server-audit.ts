/**
 * The leader compares the NATS servers and leaf nodes with the registers, and raises alarms about missing revocations
 * and about the certificates of leaf nodes. It cannot push the account itself: that needs a user of the system account,
 * who could also bring back an older one.
 */
import { dateOf, isExpiring } from '../../../../messaging/rules/health/judge/certificates.js';
import { shellOperands } from '../../../../messaging/util/shell-word.js';
import type { Clock } from '../../../member/clock.js';
import type { Alarms } from '../../publish/alarms.js';

export interface AuditTarget {
  readonly url: string;
  /** The name of a leaf node. Absent for a server of the cluster. */
  readonly leaf?: string;
  /** Changes when the server restarts. */
  readonly id?: string | undefined;
  readonly certificateExpiresAt?: number | undefined;
}

export interface AuditResult {
  readonly state: 'current' | 'outdated' | 'away';
  /** The id of the server that was tested. */
  readonly id?: string | undefined;
  readonly certificateExpiresAt?: number | undefined;
}

export interface AuditSources {
  isLeading(): boolean;
  /** The usable servers, all leaf nodes, and the revocation level that was pushed last. Null unless this is the leader. */
  read(): { readonly targets: readonly AuditTarget[]; readonly level: number } | null;
  /** The level that the register of keys demands. */
  registerLevel(): Promise<number>;
  /** The present id of a leaf node's server, which is much cheaper to read than a test. */
  idOf(target: AuditTarget): Promise<string | undefined>;
  test(target: AuditTarget, level: number): Promise<AuditResult>;
}

interface Tested extends AuditResult {
  readonly basis: string;
  readonly dueAtMs: number;
  /** Until then, the result holds unless the server restarts. */
  readonly holdsUntilMs: number;
  /** Number of consecutive tests with this state. */
  readonly times: number;
}

const lookEveryMs = 2_000;
/** A revocation is recorded before it is pushed, so it counts only from the reading after the one that found it. */
const readRegisterEveryMs = 60_000;
/** Time for a restarted server to fetch the account from the others. */
const confirmAfterMs = 5_000;
const againWithFindingMs = 60_000;
/** Each test costs traffic on a leaf node's link, a line in the server's log, and a place among its closed connections. */
const againMs = 10 * 60_000;
/** Nothing announces the restart of a leaf node, in which it may have lost its revocations. */
const readLeafIdEveryMs = 45_000;
const testsAtOnceMax = 16;
/** Handshakes that begin together delay the leader's heartbeats, and a new leader has to test everything. */
const testsApartMs = 100;

type Surroundings = {
  readonly clock: Pick<Clock, 'now' | 'monotonicMs' | 'after'>;
  readonly alarms: Pick<Alarms, 'raise' | 'clear'>;
};
type Finding = Parameters<Alarms['raise']>[1];

const labelOf = ({ leaf, url }: AuditTarget): string =>
  leaf === undefined ? `NATS server ${url}` : `leaf node ${leaf}`;

export class ServerAudit {
  readonly #context: Surroundings;
  readonly #sources: AuditSources;
  readonly #tested = new Map<string, Tested>();
  #raised: readonly string[] = [];
  #untested: string[] = [];
  #register = { due: 0, found: 0, readAtMs: Number.NEGATIVE_INFINITY };
  #nextLookAtMs = 0;
  #round = 0;

  constructor(context: Surroundings, sources: AuditSources) {
    this.#context = context;
    this.#sources = sources;
  }

  /** Makes every test due. */
  repeat(): void {
    this.#round += 1;
  }

  /** Leaf nodes are often unreachable from the leader, so this is no alarm. */
  untestedLeaves(): string[] | undefined {
    return this.#untested.length === 0 ? undefined : this.#untested;
  }

  /** Runs the tests that are due. Call it about once a second. Never rejects. */
  async look(): Promise<void> {
    const { clock } = this.#context;
    if (clock.monotonicMs() < this.#nextLookAtMs) return;
    this.#nextLookAtMs = Number.POSITIVE_INFINITY;
    // A key file or the model may be in the middle of being replaced. The next look tries again.
    await this.#audit().catch(() => undefined);
    this.#nextLookAtMs = clock.monotonicMs() + lookEveryMs;
  }

  async #audit(): Promise<void> {
    const { clock, alarms } = this.#context;
    const { targets = [], level: pushed = 0 } = this.#sources.read() ?? {};
    // Nothing can be tested before a push has recorded its level.
    const level = pushed === 0 ? 0 : Math.max(pushed, await this.#registerLevel());
    const labels = new Set(targets.map(labelOf));
    for (const label of this.#tested.keys()) if (!labels.has(label)) this.#tested.delete(label);
    const due = targets.flatMap((target) => {
      const basis = [target.url, target.id, target.certificateExpiresAt, level, this.#round].join();
      const last = this.#tested.get(labelOf(target));
      const dueAtMs = last?.basis === basis ? last.dueAtMs : 0;
      return clock.monotonicMs() < dueAtMs ? [] : { target, basis, dueAtMs };
    });
    // Many unreachable leaf nodes must not delay the tests of the cluster's servers.
    const rankOf = ({ target, dueAtMs }: (typeof due)[number]): number => (target.leaf === undefined ? -1 : dueAtMs);
    const first = due.sort((a, b) => rankOf(a) - rankOf(b)).slice(0, testsAtOnceMax);
    await Promise.all(
      first.map(async ({ target, basis }, place) => {
        await new Promise<void>((resolve) => clock.after(place * testsApartMs, resolve));
        if (this.#sources.isLeading()) await this.#test(target, basis, level);
      }),
    );
    const findings = new Map<string, Finding>(
      targets.flatMap((target) =>
        findingsOf(target, this.#tested.get(labelOf(target)), clock.now()).map(
          (each) => [`${each.code} ${labelOf(target)}`, each] as const,
        ),
      ),
    );
    for (const key of this.#raised) if (!findings.has(key)) alarms.clear(key);
    for (const [key, finding] of findings) alarms.raise(key, finding);
    this.#raised = [...findings.keys()];
    const away = targets.filter((target) => this.#tested.get(labelOf(target))?.state === 'away');
    this.#untested = away.flatMap(({ leaf }) => leaf ?? []);
  }

  async #registerLevel(): Promise<number> {
    const readAtMs = this.#context.clock.monotonicMs();
    if (readAtMs - this.#register.readAtMs >= readRegisterEveryMs)
      this.#register = { due: this.#register.found, found: await this.#sources.registerLevel(), readAtMs };
    return this.#register.due;
  }

  async #test(target: AuditTarget, basis: string, level: number): Promise<void> {
    const { clock } = this.#context;
    const last = this.#tested.get(labelOf(target));
    const holds = last?.basis === basis && clock.monotonicMs() < last.holdsUntilMs;
    if (holds && (await this.#sources.idOf(target)) === last.id) return this.#schedule(target, last);
    const result = await this.#sources.test(target, level);
    const times = last?.state === result.state ? last.times + 1 : 1;
    const isFine = result.state === 'current' && findingsOf(target, { ...result, times }, clock.now()).length === 0;
    const waitMs = isFine ? againMs : Math.min(times * confirmAfterMs, againWithFindingMs);
    this.#schedule(target, { ...result, basis, times, holdsUntilMs: clock.monotonicMs() + waitMs });
  }

  #schedule(target: AuditTarget, tested: Omit<Tested, 'dueAtMs'>): void {
    const readsId = target.leaf !== undefined && tested.state === 'current';
    const idAtMs = readsId ? this.#context.clock.monotonicMs() + readLeafIdEveryMs : Number.POSITIVE_INFINITY;
    this.#tested.set(labelOf(target), { ...tested, dueAtMs: Math.min(tested.holdsUntilMs, idAtMs) });
  }
}

function findingsOf(
  target: AuditTarget,
  tested: Omit<Tested, 'basis' | 'dueAtMs' | 'holdsUntilMs'> | undefined,
  now: number,
): readonly Finding[] {
  if (tested === undefined) return [];
  const findings: Finding[] = [];
  if (tested.state === 'outdated' && tested.times > 1)
    findings.push({
      code: 'revocations-missing',
      severity: 'error',
      message: `${labelOf(target)} lacks the latest revocations, so revoked keys may work there`,
      remedy: 'Run `quorate auth push` with any copy of the key folder.',
    });
  const at = tested.certificateExpiresAt ?? target.certificateExpiresAt;
  if (target.leaf === undefined || at === undefined || !isExpiring(at, now)) return findings;
  const isSeen = tested.certificateExpiresAt !== undefined;
  const confirm = ` The leader cannot reach it, so then confirm with \`quorate auth leaf ${shellOperands(target.leaf, ' --drop-old')}\`.`;
  findings.push({
    code: 'leaf-certificate-expires',
    severity: isSeen && at < now ? 'error' : 'warning',
    message: `the ${isSeen ? '' : 'last known '}certificate of ${labelOf(target)} ${at < now ? 'expired' : 'expires'} on ${dateOf(at)}`,
    remedy: `Run \`quorate auth certificate\`, copy the files that it names to the leaf node, and reload its server.${isSeen ? '' : confirm}`,
  });
  return findings;
}
