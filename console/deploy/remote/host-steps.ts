/** Sends steps of `deploy/ssh/host.sh`, and reads their answers. The steps here only look, so they need no lock. */

import { join } from 'node:path';
import * as z from 'zod';
import { readTextFile } from '../../../messaging/files/text-file.js';
import { parseOrUndefined } from '../../../messaging/util/try-or.js';
import { nodeStatusSchema } from '../../../messaging/wire/schemas/status.js';
import { packageRoot } from '../../package-paths.js';
import { type Greetings, greetingSchema, type NatsPort } from '../plan/sightings.js';
import { type Login, remoteWord, runSsh, type SshOptions, withTimeToDiagnose } from './ssh.js';

/** Finds the script's answer among the other output that a login may cause. */
export function answerIn<T>(stdout: string, schema: z.ZodType<T>): T | undefined {
  return schema.safeParse(parseOrUndefined(/^quorate-host (.*)\n/m.exec(stdout)?.[1] ?? '')).data;
}

export function stepWords(
  step: string,
  { timeoutMs }: Pick<SshOptions, 'timeoutMs'>,
  args: readonly string[],
): readonly string[] {
  const script = readTextFile(join(packageRoot, 'dist', 'packed', 'host.sh'));
  const command = `script=${remoteWord(script)}; eval "$script"`;
  return ['sh', '-c', command, 'quorate-deploy', step, String(Math.ceil(timeoutMs / 1_000)), ...args];
}

const observationSchema = z.object({
  /** Unknown if the host could not ask NATS. */
  statuses: z.array(nodeStatusSchema).or(z.literal('unknown')).catch('unknown'),
  isRunning: z.boolean(),
});
export type Observation = z.infer<typeof observationSchema> | 'unknown';

/** What the host itself sees of the cluster. */
export async function observeFrom(login: Login, options: SshOptions): Promise<Observation> {
  const { stdout } = await runSsh(login, stepWords('observe', options, []), '', withTimeToDiagnose(options));
  return answerIn(stdout, observationSchema) ?? 'unknown';
}

/** Empty if the host could not look. */
export async function greetingsFrom(
  login: Login,
  addresses: readonly string[],
  { port, tlsFirst }: NatsPort,
  options: SshOptions,
): Promise<Greetings> {
  const words = stepWords('probe', options, [String(port), tlsFirst ? 'tls-first' : '', ...addresses]);
  const found = answerIn((await runSsh(login, words, '', options)).stdout, z.array(greetingSchema)) ?? [];
  return new Map(found.map((greeting, at) => [addresses[at] ?? '', greeting]));
}

/** The warnings of a step, such as where it has kept files of the operator. Each follows the name of the host. */
export const warningsIn = (stdout: string): readonly string[] =>
  stdout.replaceAll(/^Kept in /gm, 'Warning: has kept in ').match(/(?<=^Warning: ).*/gm) ?? [];
