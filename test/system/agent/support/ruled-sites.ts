/** Real agents whose rules are delivered. Each program is a file, which the word `harm` makes ill once it is loaded. */

import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { stringify } from 'yaml';
import { eventually } from '../../../../messaging/testing/wait.js';
import { productDefaults, quorateOn } from '../../../support/cli.js';
import { startCluster } from '../../../support/cluster.js';
import { quorateMain, type RunningProcess, startProcess } from '../../../support/process.js';
import { newSigner } from '../../../support/signers.js';
import { temporaryDirectory } from '../../../support/temporary-directory.js';

const timeoutMs = 120_000;

type Rules = Readonly<Record<string, Readonly<Record<string, unknown>>>>;

/** All sites get the same absolute path, which leads into the folder of each. */
export const onSite = (name: string): string => `/proc/self/cwd/${name}`;

/** The rule of the program whose type is `name`. */
export const ruleOf = (name: string, changes: Readonly<Record<string, unknown>> = {}) => ({
  file: onSite(`${name}.conf`),
  field: 'text',
  check: `echo ${name} >>checks; ! grep -q typo "$QUORATE_FILE"`,
  checkPaths: 'copies',
  reload: `{ cat ${name}.conf || echo none; } >${name}.loaded; echo "${name} $(cat ${name}.loaded)" >>loads`,
  health: `! grep -q harm ${name}.loaded`,
  healthDelay: '0s',
  healthInterval: '300ms',
  ...changes,
});

/** A template that adds a word to the text. */
export const rendering = (word: string) => ({ field: undefined, render: `printf '%s ${word}' "$(cut -d'"' -f4)"` });

export const textOfRules = (rules: Rules): string => stringify({ router: { apply: rules } });

const hour = (offset: number) => `${String((new Date().getUTCHours() + offset) % 24).padStart(2, '0')}:00`;
export const closedWindow = (): string => `${hour(6)}-${hour(8)} UTC`;

export interface Commit {
  /** A text is delivered as it is. */
  readonly rules?: Rules | string;
  readonly signature?: string;
  /** The text of each program's config. */
  readonly configs?: Readonly<Record<string, string>>;
  /** The selector of a config, if it is not `all`. */
  readonly routers?: Readonly<Record<string, string>>;
  readonly window?: string;
  /** The sites that have the window, if not all do. */
  readonly windowed?: readonly string[];
}

interface Test {
  timeout(ms: number): void;
  teardown(end: () => Promise<void>): void;
}

export async function startRuledSites(t: Test, ids: readonly string[]) {
  t.timeout(400_000);
  const cluster = await startCluster({ controllers: 1 });
  const [here, signer] = [temporaryDirectory('sites'), newSigner()];
  const folders = new Map(ids.map((id) => [id, temporaryDirectory(id)]));
  const at = (id: string, name: string): string => path.join(folders.get(id) ?? '', name);
  const read = (id: string, name: string) =>
    existsSync(at(id, name)) ? readFileSync(at(id, name), 'utf8') : undefined;
  const agents = new Map<string, RunningProcess>();
  const quorate = quorateOn(cluster, { env: productDefaults, timeoutMs });
  t.teardown(async () => {
    await Promise.all([...agents.values()].map((agent) => agent.stop()));
    await cluster.end();
  });
  const viewOf = async (id: string) =>
    (await cluster.api.request('routers.list', { verdicts: true })).routers.find((each) => each.id === id);
  const until = <Value>(what: string, look: () => Value | Promise<Value>) =>
    eventually(look, { what, timeoutMs, show: () => [...agents.values()].map((agent) => agent.logs()).join('\n') });

  async function launch(id: string): Promise<RunningProcess> {
    const agent = await startProcess(process.execPath, [quorateMain, 'router'], { name: id, cwd: at(id, '') });
    agents.set(id, agent);
    return agent;
  }

  function write({ rules, signature, configs = {}, routers = {}, window, windowed = ids }: Commit): string {
    const text = typeof rules === 'string' ? rules : textOfRules(rules ?? {});
    writeFileSync(path.join(here, 'rules.yaml'), text);
    writeFileSync(path.join(here, 'rules.yaml.sig'), signature ?? signer.sign(text));
    if (rules === undefined) rmSync(path.join(here, 'rules.yaml'));
    const config = (name: string, type: string, data: string): string =>
      `- { kind: config, name: ${name}, routers: "${routers[name] ?? 'all'}", spec: { type: ${type}, data: ${data} } }`;
    const lines = [
      ...(rules
        ? [config('rules', 'quorate-rules.v1', '{ rules: !file rules.yaml, signature: !file rules.yaml.sig }')]
        : []),
      ...Object.entries(configs).flatMap(([name, value]) => [
        `- { kind: configType, name: ${name}, spec: { schema: {} } }`,
        config(name, name, JSON.stringify({ text: value })),
      ]),
      ...ids.map(
        (id) =>
          `- ${JSON.stringify({ kind: 'router', name: id, tags: { shop: id }, spec: { window: windowed.includes(id) ? window : undefined } })}`,
      ),
    ];
    writeFileSync(path.join(here, 'fleet.yaml'), lines.reverse().join('\n'));
    return here;
  }

  await until('the gates', async () =>
    (await cluster.api.request('status.get', {}, { node: 'leader' })).gates.includes('windows'),
  );
  const set = ['--applyset', 'shops', '--prune'];
  // Neither waits for the probation, during which many tests act.
  const quickly = ids.length > 1 ? ['--bake', '1s'] : ['--stages', 'none'];
  return {
    cluster,
    signer,
    at,
    read,
    quorate,
    viewOf,
    until,
    launch,
    agentOf: (id: string) => agents.get(id),
    apply: (commit: Commit, ...flags: readonly string[]) =>
      quorate('apply', '-f', write(commit), ...set, '--yes', ...(flags.includes('--stages') ? [] : quickly), ...flags),
    diff: (commit: Commit, ...flags: readonly string[]) => quorate('diff', '-f', write(commit), ...set, ...flags),
    /** Starts the agent, or starts it again. @param signers null for a site without any */
    async start(id: string, { local, signers = signer.line() }: { local?: Rules; signers?: string | null } = {}) {
      await agents.get(id)?.stop();
      if (signers !== null) writeFileSync(at(id, 'signers'), signers);
      const router = { id, dataDir: 'data', apply: local, ...(signers !== null && { ruleSigners: 'signers' }) };
      writeFileSync(at(id, 'quorate.yaml'), JSON.stringify({ cluster: cluster.name, nats: cluster.natsUrl, router }));
      await (await launch(id)).waitForLog('the model has', timeoutMs);
      await until(`${id} to report`, async () => (await viewOf(id))?.applied?.position);
    },
    /** What the programs have loaded since the last call. */
    takeLoads(id: string): readonly string[] {
      const loads = read(id, 'loads')?.split('\n').slice(0, -1) ?? [];
      writeFileSync(at(id, 'loads'), '');
      return loads;
    },
    /** Such as `app delivered, dns local`. */
    async rulesOf(id: string): Promise<string> {
      const rules = (await viewOf(id))?.applied?.rules ?? [];
      return rules
        .map(({ name, delivered }) => `${name} ${delivered ? 'delivered' : 'local'}`)
        .sort()
        .join(', ');
    },
  };
}

/** The output of a command, without the line breaks of its wrapping. */
export const outputText = ({ stdout, stderr }: { stdout: string; stderr: string }): string =>
  `${stdout} ${stderr}`.replaceAll(/\s+/g, ' ');
