/** A pipeline that runs the real command line on the files of a fleet. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { runCli } from '../../../../../console/cli/index.js';
import type { BusConnection } from '../bus.js';
import { clusterName, type Site } from '../site.js';
import { SimulatedProcess } from '../virtual-time.js';
import { exporterType, type Part, types } from './program.js';
// The commands load these modules on demand, which would take real time in the middle of a schedule.
import '../../../../../console/cli/commands/index.js';
import '../../../../../console/session/patience.js';
import '../../../../../console/session/request-ids.js';
import '../../../../../messaging/rules/model/json-schema.js';
import '../../../../../messaging/nats/search/past-leaf-nodes.js';

export interface FleetFiles {
  readonly shared: Part;
  readonly hasExporter: boolean;
  /** The site config of each router that is in the files. A router with null has no configs at all. */
  readonly sites: ReadonlyMap<string, Part | null>;
}

export interface Ending {
  readonly code: number;
  readonly output: string;
}

export const quorate = (site: Site, ...words: readonly string[]): Promise<Ending> => run(site, words);

/** Runs a command, and cuts it off for good after this time, as SIGKILL does. */
export async function killedAfter(site: Site, afterMs: number, ...words: readonly string[]): Promise<void> {
  const process = new SimulatedProcess((error) => site.violate('command crashes', String(error)));
  const connections: BusConnection[] = [];
  const running = site.time.within(process, () => run(site, words, process, connections));
  await Promise.race([running, site.time.sleep(afterMs)]);
  process.isAlive = false;
  for (const connection of connections) void connection.close();
}

async function run(
  { bus, directory, trace, violate }: Site,
  words: readonly string[],
  owner?: SimulatedProcess,
  connections: BusConnection[] = [],
): Promise<Ending> {
  let output = '';
  const write = (text: string): void => {
    output += text;
    trace?.(`| ${text.trimEnd()}`);
  };
  trace?.(`$ quorate ${words.join(' ')}`);
  const code = await runCli([...words, '--cluster', clusterName, '--as', 'pipeline'], {
    stdin: { isTTY: false } as NodeJS.ReadStream,
    stdout: { write },
    stderr: { write },
    env: { HOME: directory, XDG_CONFIG_HOME: directory },
    async connect({ inbox = '' }) {
      const connection = bus.connect({ owner, inbox });
      connections.push(connection);
      return connection.asNats;
    },
  });
  if (code > 1 || output.includes('(internal)')) violate('command crashes', output);
  return { code, output };
}

function fileFlags(site: Site, files: FleetFiles): readonly string[] {
  const path = join(site.directory, 'fleet.yaml');
  const documents = entitiesOf(files).map((entity) => JSON.stringify(entity));
  writeFileSync(path, documents.join('\n---\n'));
  return ['-f', path, '--applyset', 'fleet', '--prune'];
}

export const apply = (site: Site, files: FleetFiles, ...flags: readonly string[]): Promise<Ending> =>
  quorate(site, 'apply', ...fileFlags(site, files), '--yes', '--wait-timeout', '30s', ...flags);

export const diff = (site: Site, files: FleetFiles): Promise<Ending> =>
  quorate(site, 'diff', ...fileFlags(site, files), '--routers');

function entitiesOf({ shared, sites, hasExporter }: FleetFiles): readonly object[] {
  const [sharedType, siteType] = types;
  const config = (name: string, type: string, data: Part) => ({ kind: 'config', name, spec: { type, data } });
  const router = (name: string, configs: readonly string[]) => ({ kind: 'router', name, spec: { configs } });
  return [
    ...[...types, exporterType].map((name) => ({ kind: 'configType', name, spec: { schema: { type: 'object' } } })),
    config('shared', sharedType, shared),
    config('exporter', exporterType, { version: 'exporter' }),
    ...[...sites].flatMap(([id, data]) =>
      data === null
        ? [router(id, [])]
        : [
            config(`site-${id}`, siteType, data),
            router(id, ['shared', `site-${id}`, ...(hasExporter ? ['exporter'] : [])]),
          ],
    ),
  ];
}
