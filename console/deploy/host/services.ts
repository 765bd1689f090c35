/** Describes the services of a host as data: users, folders, files and units. Changes nothing. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Account } from '../../../messaging/files/service-access.js';
import { readTextFile } from '../../../messaging/files/text-file.js';
import { laterAuthority, losesAuthority } from '../../../messaging/nats/credentials/authority-renewal.js';
import { userClaimsOf } from '../../../messaging/nats/credentials/creds.js';
import { routerConfig } from '../../auth/enrolment/router-config.js';
import type { EnrolmentToken } from '../../auth/enrolment/token.js';
import { withSettings } from '../../formats/yaml/config-edit.js';
import { packageRoot, program } from '../../package-paths.js';
import type { Bundle } from '../plan/bundle.js';
import { type AgentInstallation, agentDropIn, agentFolders, lostRules } from '../router/agent-unit.js';
import * as at from './layout.js';
import { hostConfigPaths } from './layout.js';
import { nodeProgram } from './programs.js';
import { nextUser } from './unit-user.js';

export interface Ownership {
  readonly path: string;
  readonly mode: number;
  /** The user who owns the path. Default: root. */
  readonly owner?: string;
  readonly group?: string;
  /** If set, the owner and the mode above are only for a new path. One that exists keeps its own, if this user can read it. */
  readonly reader?: Account | undefined;
  /** If true, the path gets the owner of its folder, because systemd changes the owner of a state directory as a whole. */
  readonly isOwnedLikeFolder?: boolean;
}

export interface HostFile extends Ownership {
  /** Returns the desired content, given the current content. `present` is null if the file does not exist. */
  content(present: string | null): string;
  /** True if the content does not depend on the present one, so that an edit would be lost. */
  readonly isGenerated?: boolean;
  /** Whether the present content is the operator's, and must be kept under another name. */
  isForeign?(present: string, next: string): boolean;
  /** What the next content would lose, if the present one must therefore be kept in a copy. */
  lossIn?(present: string, next: string): string | undefined;
  /** True if a change to this file takes effect without a restart of the service. */
  readonly isLive?: boolean;
}

export interface Service {
  readonly unit: string;
  readonly user: string;
  readonly home: string;
  /** The folders to create, with parents before their children. */
  readonly folders: readonly Ownership[];
  readonly files: readonly HostFile[];
  /** Files of other installers. The service is restarted if one was installed after its start. */
  readonly inputs?: readonly string[];
  /** The folders that the unit makes writable for the service. */
  readonly writes?: readonly string[];
}

const configFolder: Ownership = { path: at.configFolder, mode: 0o755 };

/** The config file is written after all keys, so this also holds when an interrupted installation is repeated. */
const isFirstInstallation = (): boolean => !existsSync(hostConfigPaths.controller);

export function natsService({ natsFiles, natsState }: Bundle, natsProgram: string): Service {
  const user = at.users.nats;
  const readable = (name: string, content: HostFile['content']): HostFile => {
    return { path: join(at.natsFolder, name), mode: 0o640, group: user, content };
  };
  const own = (name: string, mode: number): Ownership => {
    return { path: join(at.natsStateFolder, name), mode, owner: user, group: user };
  };
  const local =
    '# Your own settings of nats-server, such as `websocket { … }`. `quorate deploy install` keeps this file.\n';
  const command = [natsProgram, '--config', join(at.natsFolder, 'nats-server.conf')];
  const unit = unitOf(at.units.nats, command);
  return {
    unit: at.units.nats,
    user,
    home: at.natsStateFolder,
    folders: [
      configFolder,
      { path: at.natsFolder, mode: 0o750, group: user },
      own('', 0o700),
      own('resolver', 0o700),
      unit.folder,
    ],
    files: [
      ...natsFiles.map(({ name, text }) => ({ ...readable(name, () => text), isGenerated: true })),
      readable(at.natsLocalFile, (present) => present ?? local),
      // Keep an existing file, because the server's own copy of the account may contain later revocations than the
      // bundle's.
      ...natsState.map(({ name, text }) => ({
        ...own(name, 0o600),
        content: (present: string | null) => present ?? text,
        isLive: true,
      })),
      ...unit.files,
    ],
  };
}

export function controllerService(bundle: Bundle): Service {
  const user = at.users.quorate;
  const config = hostConfigPaths.controller;
  const unit = unitOf(at.units.controller, [nodeProgram(), program, 'node', '--config', config]);
  return {
    unit: at.units.controller,
    inputs: [program],
    user,
    home: at.dataFolder,
    folders: [configFolder, { path: at.keysFolder, mode: 0o700, owner: user, group: user }, unit.folder],
    files: [
      {
        path: at.authorityFile,
        mode: 0o644,
        content: (present) => laterAuthority(present, bundle.authority),
        isForeign: losesAuthority,
      },
      ...bundle.keyFiles.map(({ name, text }) => ({
        path: join(at.keysFolder, name),
        mode: 0o600,
        owner: user,
        group: user,
        content: (present: string | null) => laterKey(present, text),
        isForeign: isFirstInstallation,
      })),
      ...clientFiles(bundle),
      {
        path: config,
        mode: 0o644,
        reader: nextUser(at.units.controller, user).account ?? undefined,
        content: (present) => controllerConfig(bundle, present),
      },
      ...unit.files,
    ],
  };
}

function clientFiles({ cluster, servers, clientCreds }: Bundle): readonly HostFile[] {
  if (clientCreds === undefined) return [];
  const heading =
    '# Written by `quorate deploy install`. Commands on this host use it if no other setting names a server.\n';
  const settings = { cluster, nats: servers, credsFile: at.clientCredsFile, 'tls.caFile': at.authorityFile };
  const config = withSettings(`${heading}cluster:\n`, at.clientConfigFile, settings);
  return [
    {
      path: at.clientCredsFile,
      mode: 0o600,
      content: (present) => laterKey(present, clientCreds),
      isForeign: isFirstInstallation,
      isLive: true,
    },
    { path: at.clientConfigFile, mode: 0o644, content: () => config, isGenerated: true, isLive: true },
  ];
}

/**
 * Without a token, the connection settings of the installed router are kept, except that `nats` replaces its servers.
 * @param earlier the text of the config file to start from, instead of the installed file
 */
export function routerService(
  token: EnrolmentToken | null,
  agent: AgentInstallation | null,
  nats?: readonly string[],
  earlier?: string,
): Service {
  const config = hostConfigPaths.router;
  const unit = unitOf(at.units.router, [nodeProgram(), program, 'router', '--config', config]);
  const signers = agent?.signers?.text === undefined ? undefined : agent.signers;
  const content = (present: string | null): string => {
    const base = earlier ?? present;
    const text = token === null ? (base ?? '') : routerConfig(token, at.routerFolder, config, base);
    return withSettings(text, config, { nats, 'router.apply': agent?.section, 'router.ruleSigners': signers?.path });
  };
  const dropIn = {
    path: join(unit.folder.path, at.agentDropInName),
    mode: 0o644,
    content: () => agentDropIn(agent),
    isGenerated: true,
  };
  // The unit can open only folders that exist. Those that exist belong to other programs, and keep their owner.
  const missing = (agent === null ? [] : agentFolders(agent)).flatMap(missingFolders);
  const user = routerUser(agent);
  const reader = nextUser(at.units.router, user).account ?? undefined;
  // Only systemd reads the files of a unit.
  const ofRoot = <Path extends Ownership>(each: Path): Path => ({ ...each, reader: { uid: 0, gids: [0] } });
  return {
    unit: at.units.router,
    inputs: [program, ...(agent?.signers && signers === undefined ? [agent.signers.path] : [])],
    writes: agent === null || agent.signers ? [] : agentFolders(agent),
    user,
    home: at.dataFolder,
    folders: [{ ...configFolder, reader }, ofRoot(unit.folder), ...missing.map((path) => ({ path, mode: 0o755 }))],
    files: [
      ...(signers ? [{ path: signers.path, mode: 0o644, reader, content: () => signers.text ?? '' }] : []),
      { path: config, mode: 0o644, reader, content, lossIn: earlier === undefined ? lostRules : undefined },
      ...[...unit.files, ...(agent !== null || existsSync(dropIn.path) ? [dropIn] : [])].map(ofRoot),
    ],
  };
}

/**
 * Adds the proxy file to a service. Without `text`, an existing file keeps its content. An emptied file is not deleted, because
 * its modification time shows whether a restart is due.
 */
export function withProxyFile(service: Service, path: string, text: string | undefined): Service {
  if (text === undefined && !existsSync(path)) return service;
  const file: HostFile = { path, mode: 0o600, isOwnedLikeFolder: true, content: (present) => text ?? present ?? '' };
  return { ...service, files: [file, ...service.files] };
}

/** The user that our own files give the router's unit. */
export const routerUser = (agent: AgentInstallation | null): string => (agent === null ? at.users.quorate : 'root');

function missingFolders(path: string): readonly string[] {
  return existsSync(path) ? [] : [...missingFolders(dirname(path)), path];
}

/**
 * Chooses between the installed key and the bundle's key. A controller rotates its key on its host, and an older bundle
 * of the same deployment must not bring back the revoked key.
 */
export function laterKey(present: string | null, offered: string): string {
  const held = userClaimsOf(present ?? '');
  const given = userClaimsOf(offered);
  const isLater = held !== null && held.iss === given?.iss && held.iat >= given.iat;
  return present !== null && isLater ? present : offered;
}

const controllerDefaults = `# \`quorate deploy install\` sets the connection, the id and the keys here, and keeps all other settings.
cluster:
nats:
credsFile:
tls:
  caFile:
node:
  id:
  dataDir: ${at.dataFolder}
  backup:
    every: 6h
    keep: 28
`;

export function controllerConfig({ cluster, servers, id, ...start }: Bundle, present: string | null): string {
  return withSettings(present ?? controllerDefaults, hostConfigPaths.controller, {
    cluster,
    nats: servers,
    credsFile: at.credsFile,
    'tls.caFile': at.authorityFile,
    'node.id': id,
    'node.routerSigningKeyFile': join(at.keysFolder, 'router-signing.seed'),
    'node.bootstrapExpect': start.bootstrapExpect ?? undefined,
    'node.standalone': (present === null && start.firstStart === 'standalone') || undefined,
  });
}

/**
 * Returns the files of a unit: the shipped unit, unchanged, and a drop-in with the paths of this host's programs.
 * `systemctl edit` overrides both.
 */
function unitOf(name: string, command: readonly string[]): { readonly folder: Ownership; readonly files: HostFile[] } {
  const path = join(at.unitFolder, name);
  const shipped = readTextFile(join(packageRoot, 'deploy', 'systemd', name));
  const dropIn = `# Written by \`quorate deploy\`.\n[Service]\nExecStart=\nExecStart=${command.map(unitWord).join(' ')}\n`;
  return {
    folder: { path: `${path}.d`, mode: 0o755 },
    files: [
      { path, mode: 0o644, content: () => shipped, isGenerated: true },
      { path: `${path}.d/10-program.conf`, mode: 0o644, content: () => dropIn, isGenerated: true },
    ],
  };
}

/** Quotes a word for `ExecStart=`, in which `%` begins a specifier and `$` begins a variable. */
export function unitWord(word: string): string {
  return /^[\w@+=:,./-]+$/.test(word) ? word : JSON.stringify(word).replaceAll(/[%$]/g, '$&$&');
}
