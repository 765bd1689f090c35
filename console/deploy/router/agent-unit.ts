/** The changes to the router's unit that an agent needs, because it writes other programs' files and runs commands. */
import { dirname } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { fail, warn } from '../../../messaging/rules/operations/finding.js';
import { inOrder } from '../../../messaging/util/words.js';
import type { Finding } from '../../../messaging/wire/schemas/operations.js';
import { parseYaml } from '../../formats/yaml/typed-yaml.js';
import { spellingsIn, valueAt } from '../../local/config-keys.js';
import { configFolder, hostConfigPaths, unitFolder, units } from '../host/layout.js';
import { programFindings } from '../host/programs.js';

export interface AgentProgram {
  readonly name: string;
  readonly types: readonly string[];
  /** The rule, to compare it with another. */
  readonly rule: unknown;
  /** Whether the program runs a config, and its `health` check passes now. */
  isHealthy(): Promise<boolean>;
}

export interface AgentInstallation {
  /** The files that the agent writes. Symbolic links are already followed. */
  readonly files: readonly string[];
  readonly folders?: readonly string[];
  /** Whether a `check` may see the real paths. */
  readonly needsNamespace?: boolean;
  /** Why a rule would reject new data if the agent runs as this user. */
  readonly checkProblems?: (user: { readonly uid?: number; readonly gid?: number }) => readonly string[];
  readonly programs?: readonly AgentProgram[];
  /** A sentence for each file that the agent has written, and that these rules do not name. */
  readonly leftBehind?: readonly string[];
  /** Present if the agent takes delivered rules. */
  readonly signers?:
    | {
        readonly path: string;
        /** The content of the signers file; undefined keeps the existing file. */
        readonly text?: string | undefined;
        /** Why the agent would stop running its current delivered rules. */
        readonly problem?: string | undefined;
      }
    | undefined;
  /** The value of `router.apply` to write into the config file; undefined keeps the present one. */
  readonly section: unknown;
}

/** A file is replaced by renaming another, so the whole folder must be writable. */
export function agentFolders({ files, folders = [] }: AgentInstallation): readonly string[] {
  return [...new Set([...files.map((file) => dirname(file)), ...folders])];
}

export function agentFindings(agent: AgentInstallation): readonly Finding[] {
  return [...hiddenPathFindings(agent), ...signerFindings(agent)];
}

function signerFindings({ signers }: AgentInstallation): readonly Finding[] {
  if (signers === undefined) return [];
  const remedy =
    'Only the local rules will run, and the other programs keep their files, until rules arrive that pass.';
  const lost = signers.problem && warn('rules', `the delivered rules will stop: ${signers.problem}`, remedy);
  return [...programFindings(['ssh-keygen']), ...(lost ? [lost] : [])];
}

function hiddenPathFindings({ files, folders = [] }: AgentInstallation): readonly Finding[] {
  return [...files, ...folders.map((folder) => `${folder}/`)]
    .filter((file) => /^\/(root|home|run\/user|tmp|var\/tmp)\//.test(file))
    .map((file) =>
      fail(
        'agent',
        `a service cannot write ${file}: home and temporary folders are hidden from it`,
        'Give an absolute path in another folder, such as one below /etc or /var/lib.',
      ),
    );
}

/** Names the rules that the next text of the config file removes or changes. Any of them may have been written by hand. */
export function lostRules(present: string, next: string): string | undefined {
  const rulesIn = (text: string): Record<string, unknown> =>
    Object(valueAt(spellingsIn(Object(parseYaml(text, { texts: true }))), ['router', 'apply']));
  const after = rulesIn(next);
  const lost = Object.entries(rulesIn(present))
    .filter(([name, rule]) => !isDeepStrictEqual(rule, after[name]))
    .map(([name]) => `${name in after ? 'changes' : 'removes'} the rule ${name}`);
  return lost.length === 0 ? undefined : `--agent ${inOrder(lost)}`;
}

/**
 * Commands such as `systemctl reload`, `nginx -t` and `nft -f` need root with its capabilities, and write below /run and
 * /var. The remaining protection limits the damage of a mistake, but does not confine root.
 */
export function agentDropIn(agent: AgentInstallation | null): string {
  if (agent === null) return '# Written by `quorate deploy`. This router is not an agent.\n';
  return `# Written by \`quorate deploy\`, because the config file has \`router.${agent.signers ? 'ruleSigners' : 'apply'}\`.
[Service]
User=root
Group=root
UMask=0022
PrivateUsers=no
PrivateDevices=no
ProtectProc=default
ProtectKernelTunables=no
CapabilityBoundingSet=~
RestrictAddressFamilies=
SystemCallFilter=
${agent.needsNamespace ? 'RestrictNamespaces=user mnt\n' : ''}${accessLines(agent)}
# Only the agent receives SIGTERM, so that it can still restore a file and reload.
KillMode=mixed
`;
}

/**
 * The unit's lines for file access. Delivered rules may write any file below /etc, except the files that control what the agent
 * runs.
 */
function accessLines(agent: AgentInstallation): string {
  const listed = (paths: readonly string[]): string =>
    paths.map((path) => JSON.stringify(`-${path}`).replaceAll('%', '%%')).join(' ');
  const writable = agentFolders(agent);
  if (agent.signers === undefined) return `ProtectSystem=full\nReadWritePaths=${listed(writable)}`;
  const own = [
    // The config folder stays writable if a local rule writes a file in it.
    ...(writable.includes(configFolder) ? [] : [configFolder]),
    hostConfigPaths.router,
    agent.signers.path,
    ...['', '.d'].map((ending) => `${unitFolder}/${units.router}${ending}`),
  ];
  // Folders below /etc get no mount of their own, which would leave them unwritable after a package has recreated them.
  const others = writable.filter((folder) => !/^\/etc(\/|$)/.test(folder) || folder.startsWith(`${configFolder}/`));
  return `ProtectSystem=yes\nReadWritePaths=${listed(others)}\nReadOnlyPaths=${listed(own)}`;
}
