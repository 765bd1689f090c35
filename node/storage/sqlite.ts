/** The only module that loads better-sqlite3, because routers use the package as a library and may be installed without it. */
import type Sqlite from 'better-sqlite3';
import { QuorateError } from '../../messaging/wire/errors.js';

export type Connection = Sqlite.Database;

export const Database: typeof Sqlite = await load();

async function load(): Promise<typeof Sqlite> {
  try {
    const { default: Loaded } = await import('better-sqlite3');
    // Open a database to force the native binary to load now. This fails if it was built for another system.
    new Loaded(':memory:').close();
    return Loaded;
  } catch (cause) {
    throw new QuorateError('program-missing', ...explain(cause));
  }
}

function explain(cause: unknown): [message: string, options: { remedy: string; cause: unknown }] {
  const { code, message = '' } = cause as NodeJS.ErrnoException;
  // The packed program loads it with `require`, whose error has another code.
  return code === 'ERR_MODULE_NOT_FOUND' || (code === 'MODULE_NOT_FOUND' && message.includes("'better-sqlite3'"))
    ? [
        'A controller needs the package better-sqlite3, which is not installed.',
        {
          remedy:
            'npm leaves it out under a Node older than 22: if you have upgraded Node since, repeat the command that installed quorate. Or install it beside quorate: `npm install better-sqlite3`, with --global if quorate is global. If `npm ci` left it out, use `npm ci --ignore-scripts`.',
          cause,
        },
      ]
    : [
        `The binary of better-sqlite3 cannot be loaded: ${message}`,
        { remedy: 'On Linux it needs glibc 2.34 or later (Debian 12, Ubuntu 22.04, RHEL 9), or musl.', cause },
      ];
}
