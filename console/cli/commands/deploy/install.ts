/** `quorate deploy install` and `quorate deploy router`: make this machine a host of the cluster, or one of its routers. */
import { existsSync } from 'node:fs';
import { QuorateError } from '../../../../messaging/errors.js';
import { fail } from '../../../../messaging/finding.js';
import type { Finding } from '../../../../messaging/schemas/operations.js';
import { configuredRouter } from '../../../admin/auth/router-config.js';
import { agentFindings } from '../../../deploy/agent-unit.js';
import type { Change } from '../../../deploy/changes.js';
import * as at from '../../../deploy/layout.js';
import { hostConfigPaths } from '../../../deploy/layout.js';
import { dryRunSetting, setting, yesSetting } from '../../config/common.js';
import { durationMs, onOff, path } from '../../config/setting.js';
import { checkLines, findingLines } from '../../output/operation-lines.js';
import type { Output } from '../../output/output.js';
import { done } from '../auth/common.js';
import { argument, defineCommand } from '../command.js';
import { nameOfGiven, readGiven } from '../given-file.js';
import { verboseSetting } from '../operations/verbose.js';
import { givenToken, tokenSettings } from '../routers/given-token.js';
import { agentToInstall } from './agent.js';
import { acceptDowntimeSetting } from './common.js';

const shared = {
  dryRun: dryRunSetting('Run the checks, list what would change, and change nothing'),
  timeoutMs: setting({
    flag: 'timeout',
    placeholder: 'TIME',
    group: 'Options',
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

export const deployInstallCommand = defineCommand({
  path: ['deploy', 'install'],
  summary: 'Install a bundle on this host: its NATS server and its controller, as services',
  description:
    'Run it as root. It checks the host, creates the users quorate and quorate-nats, writes the keys and the configuration below /etc/quorate and two systemd units, starts them, and waits until the controller is reachable through the NATS server. Run it again with the same or a later bundle: it changes only what differs, restarts only the service concerned, and keeps the data and your own settings. It refuses a restart that would cost the cluster its quorum.',
  args: {
    bundle: argument({
      placeholder: 'BUNDLE',
      required: true,
      completes: 'file',
      describe: 'The file that `quorate deploy plan` or `quorate deploy add` made for this host, - for standard input',
      schema: path,
    }),
  },
  settings: {
    newKeys: setting({
      flag: 'new-keys',
      group: 'Options',
      describe:
        'Accept a bundle of a new deployment for the same cluster and controller: the keys are replaced, and the data stays',
      schema: onOff,
    }),
    behindNat: setting({
      flag: 'behind-nat',
      group: 'Options',
      describe: 'Install even if the address in the bundle is not on a network interface of this host',
      schema: onOff,
    }),
    acceptsDowntime: acceptDowntimeSetting,
    ...shared,
  },
  examples: [
    { comment: 'What would it do?', line: 'quorate deploy install ctrl1.bundle --dry-run' },
    { comment: 'Install or update this host', line: 'quorate deploy install ctrl1.bundle' },
  ],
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
    const natsProgram = host.findNatsProgram(env);
    report.require([
      ...host.natsProgramFindings(natsProgram),
      ...(given.behindNat ? [] : [await host.addressFinding(bundle)]),
      host.occupancyFinding(bundle, host.readOccupancy(), given.newKeys),
      ...(await host.portFindings(bundle)),
    ]);
    const nats = host.natsService(bundle, natsProgram ?? '');
    // Write the installation record first, so that a rerun recognises an interrupted installation as its own.
    const first = { ...nats, files: [host.recordOf(bundle), ...nats.files] };
    const changes = host.changesFor([first, host.controllerService(bundle)]);
    // Replacing all keys cannot avoid an interruption, because hosts with different keys do not reach each other.
    const replacesKeys = given.newKeys && host.readRecord()?.account !== bundle.account;
    report.check(await host.quorumFindings(context, bundle.id, changes, given.acceptsDowntime || replacesKeys));
    report.apply(changes);
    const patience = { timeoutMs: given.timeoutMs, signal };
    await report.end(() => out.during(`Waiting for ${bundle.id}`, host.awaitController(bundle, patience)));
    if (!given.dryRun && given.bundle !== '-') out.note(`${given.bundle} holds private keys: delete it now.`);
  },
});

export const deployRouterCommand = defineCommand({
  path: ['deploy', 'router'],
  summary: 'Enrol this machine as a router, and run the reference router as a service',
  description: `Run it as root. It does what \`quorate router enrol\` does, in ${at.routerFolder}, then installs and starts quorate-router.service, and waits until the router has the model. It can be run again with the same token.\nIf ${hostConfigPaths.router} has \`router.apply\`, the router is an agent. Its service then runs as root, and may write to the folders of its files.`,
  settings: {
    ...tokenSettings,
    agentFile: setting({
      flag: 'agent',
      placeholder: 'FILE',
      group: 'Options',
      completes: 'file',
      describe: 'Install an agent, with the section `router.apply` of this YAML file',
      schema: path.optional(),
    }),
    ...shared,
  },
  examples: [
    { comment: 'On the router, as root', line: 'quorate deploy router --token TOKEN' },
    {
      comment: 'An agent that configures another program',
      line: 'quorate deploy router --token TOKEN --agent agent.yaml',
    },
  ],
  async run({ out, signal }, given) {
    const token = await givenToken(given);
    const { enrol } = await import('../../../admin/auth/enrol.js');
    const host = await installer();
    const report = new Report(out, token.router, given);
    report.require([...host.systemFindings(), ...otherRouterFindings(token)]);
    const agent = await agentToInstall(given.agentFile);
    report.check(agent === null ? [] : agentFindings(agent));
    const service = host.routerService(token, agent);
    const { user } = service;
    report.apply(host.userChanges(service));
    // Gives the folder to the service user. This also runs after a failure, because a router that is already running
    // must be able to read the files that were written.
    const handOver = (): void => {
      if (existsSync(at.routerFolder))
        host.run('chown', '--recursive', '--no-dereference', `${user}:${user}`, at.routerFolder);
    };
    if (!given.dryRun) await out.during('Enrolling', enrol(token, at.routerFolder, Date.now())).finally(handOver);
    report.apply([{ key: 'enrolment', title: `enrol ${token.router} in ${at.routerFolder}`, apply: () => undefined }]);
    report.apply(host.changesFor([service]));
    const patience = { timeoutMs: given.timeoutMs, signal };
    await report.end(() => out.during(`Waiting for ${token.router}`, host.awaitRouter(token.router, patience)));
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
      if (paths.length <= pathsShownMax || !paths.includes(change)) out.note(`  ${done(out, change.title)}`);
      else if (change === paths.at(-1)) out.note(`  ${done(out, `write ${paths.length} files and folders`)}`);
    }
  }

  async end(verify: () => Promise<Finding>): Promise<void> {
    const out = this.#out;
    if (this.#changes.size === 0) out.note('Nothing needs to change.');
    const seen = this.#dryRun ? [] : [await verify()];
    const findings = [...this.#findings, ...seen];
    if (out.json) out.printJson({ id: this.#id, dryRun: this.#dryRun, findings, changes: [...this.#changes.values()] });
    else if (this.#dryRun) out.print('Nothing was changed (--dry-run).');
    else out.print(findingLines(out, seen).join('\n').trimStart());
  }
}
