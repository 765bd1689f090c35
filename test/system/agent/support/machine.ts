/** A folder in which an agent manages one file, with a real shell. */
import * as fs from 'node:fs';
import path from 'node:path';
import { ManagedFiles } from '../../../../console/agent/managed-files.js';
import type { ApplyRule, FileRule } from '../../../../console/agent/rules/rule.js';
import { noConfig } from '../../../../messaging/clients/router/config/guard-state.js';
import { temporaryDirectory } from '../../../support/temporary-directory.js';
import { eventually } from '../../../support/wait.js';

export const never: AbortSignal = new AbortController().signal;
/** Appends the file that the program would load to `loads`. */
export const load = '{ cat "$QUORATE_FILE" || echo none; } >>"$HERE/loads" 2>&-';

export type Given = Partial<ApplyRule & FileRule>;

export function machine(rule: Given = {}) {
  const here = temporaryDirectory('agent');
  const at = (name: string): string => path.join(here, name);
  const file = at('conf.d/site.conf');
  const read = (name: string): string => (fs.existsSync(at(name)) ? fs.readFileSync(at(name), 'utf8') : '');
  /** As with the guard, the last two values that were applied count as having passed. */
  let passed = [noConfig.key];
  /** Each call stands for a new start of the agent. */
  const start = (changed: Given = {}) => {
    const given = {
      path: file,
      render: "tr -d '\"'",
      reload: load,
      timeout: 60_000,
      healthDelay: 0,
      ...rule,
      ...changed,
    };
    const env = { PATH: process.env['PATH'], HERE: here };
    const managed = new ManagedFiles(
      { types: 'site.v1', files: [given], ...given },
      { name: 'site.v1', folder: at('data'), routerId: 'edge', env, log: () => undefined },
    );
    return {
      managed,
      async apply(data: unknown, signal = never, key = data === undefined ? noConfig.key : JSON.stringify(data)) {
        const reason = data !== undefined && passed.includes(key) ? 'revert' : 'change';
        await managed.apply(data, { signal, key, passed, reason, revision: 'r1' });
        passed = passed.includes(key) ? passed.slice(0, passed.indexOf(key) + 1) : [...passed, key].slice(-2);
      },
      health: () => managed.checkHealth(never),
    };
  };
  return {
    at,
    file,
    read,
    start,
    site: () => read('conf.d/site.conf'),
    loads: () => read('loads').split('\n').slice(0, -1),
    pid: () => eventually(() => Number(read('pid')) || undefined, { what: 'the child to start' }),
    writeByHand(contents: string | Buffer, mode = 0o644): void {
      fs.mkdirSync(at('conf.d'), { recursive: true });
      fs.writeFileSync(file, contents, { mode });
    },
  };
}
