import { QuorateError } from '../../../../messaging/wire/errors.js';
import type { Finding } from '../../../../messaging/wire/schemas/operations.js';
import type { Change } from '../../../deploy/changes.js';
import { findNatsProgram } from '../../../deploy/programs.js';
import { flushDisks } from '../../../deploy/system.js';
import { dryRunSetting, setting, switchSetting, yesSetting } from '../../config/common.js';
import { durationMs, path } from '../../config/setting.js';
import { checkLines, findingLines } from '../../output/operation-lines.js';
import type { Output } from '../../output/output.js';
import { done } from '../auth/common.js';
import { argument, type Command, configKeysOf, defineCommand } from '../command.js';
import { nameOfGiven, readGiven } from '../given-file.js';
import { verboseSetting } from '../operations/verbose.js';
import { acceptDowntimeSetting } from './common.js';

export const installSettings = {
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

/** Loads the modules that only an installation needs, on demand. */
export async function installer() {
  const [checks, changes, services, started, system, quorum] = await Promise.all([
    import('../../../deploy/host-checks.js'),
    import('../../../deploy/changes.js'),
    import('../../../deploy/services.js'),
    import('../../../deploy/started.js'),
    import('../../../deploy/system.js'),
    import('./host-quorum.js'),
  ]);
  return { ...checks, ...changes, ...services, ...started, ...system, ...quorum };
}

/** `allCommands` gives the settings that the config file of the host may hold. */
export const deployInstallCommand = (allCommands: () => readonly Command[]): Command =>
  defineCommand({
    path: ['deploy', 'install'],
    summary: 'Install a bundle on this host: its NATS server and its controller, as services',
    description:
      'Run it as root. It checks the host, creates the users quorate and quorate-nats, writes the keys and the configuration below /etc/quorate and two systemd units, starts them, and waits until the controller is reachable through the NATS server. Run it again with the same or a later bundle: it changes only what differs, restarts only the service concerned, and keeps the data and your own settings. It refuses a restart that would cost the cluster its quorum.',
    args: {
      bundle: argument({
        placeholder: 'BUNDLE',
        required: true,
        completes: 'file',
        describe:
          'The file that `quorate deploy plan` or `quorate deploy add` made for this host, - for standard input',
        schema: path,
      }),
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
      const { out, env, signal } = context;
      const { bundleBytesMax, decodeBundle } = await import('../../../deploy/bundle.js');
      const text = await readGiven(given.bundle, {
        bytesMax: bundleBytesMax,
        remedy: 'Copy the bundle of this host here.',
      });
      const bundle = decodeBundle(text, nameOfGiven(given.bundle));
      const host = await installer();
      const report = new Report(out, bundle.id, given);
      report.require(host.systemFindings());
      const natsProgram = findNatsProgram(env);
      report.require([
        ...host.natsProgramFindings(natsProgram, bundle),
        ...(given.behindNat ? [] : [await host.addressFinding(bundle)]),
        host.occupancyFinding(bundle, host.readOccupancy(), given.newKeys),
        ...(await host.portFindings(bundle)),
      ]);
      const { certificateFindings, natsConfigFindings } = await import('../../../deploy/bundle-checks.js');
      report.require([...certificateFindings(bundle, Date.now()), ...natsConfigFindings(bundle, natsProgram ?? '')]);
      const { settingsFindings } = await import('./settings-check.js');
      report.require(settingsFindings(bundle, configKeysOf(allCommands())));
      const nats = host.natsService(bundle, natsProgram ?? '');
      // Write the installation record first, so that a rerun recognises an interrupted installation as its own.
      const first = { ...nats, files: [host.recordOf(bundle), ...nats.files] };
      const changes = host.changesFor([first, host.controllerService(bundle)]);
      // Replacing all keys cannot avoid an interruption, because hosts with different keys do not reach each other.
      const replacesKeys = given.newKeys && host.readRecord()?.account !== bundle.account;
      const stop = { ...given, id: bundle.id, changes, acceptsDowntime: given.acceptsDowntime || replacesKeys };
      await host.withReservation(context, stop, async (findings, reserved) => {
        report.check(findings);
        report.apply(reserved);
        const patience = { timeoutMs: given.timeoutMs, signal };
        await report.end(() => out.during(`Waiting for ${bundle.id}`, host.awaitController(bundle, patience)));
      });
      if (!given.dryRun && given.bundle !== '-') out.note(`${given.bundle} holds private keys: delete it now.`);
    },
  });

/**
 * Maximum number of changed paths to list one by one. A first installation changes many more, which are summarised in
 * one line.
 */
const pathsShownMax = 8;

/** Shows the checks and changes of an installation as they happen, or as one JSON document at the end. */
export class Report {
  readonly #out: Output;
  readonly #id: string;
  readonly #dryRun: boolean;
  readonly #verbose: boolean;
  readonly #findings: Finding[] = [];
  /** The titles of the changes that were made, by key. */
  readonly #changes = new Map<string, string>();

  constructor(out: Output, id: string, { dryRun, verbose }: { readonly dryRun: boolean; readonly verbose: boolean }) {
    this.#out = out;
    this.#id = id;
    this.#dryRun = dryRun;
    this.#verbose = verbose;
  }

  /** Adds the last findings, and shows all findings. @throws QuorateError `check-failed` */
  check(findings: readonly Finding[]): void {
    this.require(findings);
    this.#show(this.#findings);
  }

  #show(findings: readonly Finding[]): void {
    for (const line of checkLines(this.#out, findings, this.#verbose)) this.#out.note(line);
  }

  /**
   * Adds the findings of checks that must pass before the later checks can run.
   * @throws QuorateError `check-failed` if one of them has failed.
   */
  require(findings: readonly Finding[]): void {
    this.#findings.push(...findings);
    const failed = findings.find(({ outcome }) => outcome === 'fail');
    if (failed === undefined) return;
    this.#show(this.#findings.filter((each) => each !== failed));
    throw new QuorateError('check-failed', `${failed.sentence}; nothing was changed`, {
      remedy: failed.remedy,
      details: { findings: this.#findings },
    });
  }

  apply(changes: readonly Change[]): void {
    const out = this.#out;
    const due = changes.filter(({ key }) => !this.#changes.has(key));
    const paths = due.filter(({ isOfPath }) => isOfPath === true);
    for (const change of due) {
      this.#changes.set(change.key, change.title);
      if (this.#dryRun) {
        if (!out.json) out.print(`  would ${change.title}`);
        continue;
      }
      change.apply();
      if (change.isOfPath !== true) flushDisks();
      if (paths.length <= pathsShownMax || !paths.includes(change)) out.note(`  ${done(out, change.title)}`);
      else if (change === paths.at(-1)) out.note(`  ${done(out, `write ${paths.length} files and folders`)}`);
    }
  }

  async end(verify: () => Promise<Finding>): Promise<void> {
    const out = this.#out;
    if (this.#changes.size === 0) out.note('Nothing needs to change.');
    if (!this.#dryRun) flushDisks();
    const seen = this.#dryRun ? [] : [await verify()];
    const findings = [...this.#findings, ...seen];
    out.result({ id: this.#id, dryRun: this.#dryRun, findings, changes: [...this.#changes.values()] }, () =>
      this.#dryRun ? 'Nothing was changed (--dry-run).' : findingLines(out, seen).join('\n').trimStart(),
    );
  }
}
