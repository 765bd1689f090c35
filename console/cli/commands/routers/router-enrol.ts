/** `quorate router enrol`: enrols a router with a one-time token. */

import { resolve } from 'node:path';
import { shellWord } from '../../../../messaging/text/shell-word.js';
import { enrol } from '../../../auth/enrol.js';
import { decodeToken } from '../../../auth/token.js';
import { routerDirectorySetting, setting, yesSetting } from '../../config/common.js';
import { anyText, path } from '../../config/setting.js';
import { defineCommand, usageError } from '../command.js';
import { readGiven } from '../given-file.js';

export const routerEnrolCommand = defineCommand({
  path: ['router', 'enrol'],
  summary: 'Enrol this router, with a token that works once',
  description:
    'Creates a key in the data directory, submits its public half, waits until NATS accepts it, and writes a quorate.yaml with which `quorate router` starts. The seed never leaves this machine. If interrupted, run it again with the same token.',
  settings: {
    token: setting({
      flag: 'token',
      env: 'QUORATE_ENROL_TOKEN',
      placeholder: 'TOKEN',
      group: 'Options',
      describe:
        'The token that `quorate auth enrol router NAME` printed; other users of this machine may see it, but it works only once',
      schema: anyText.optional(),
    }),
    tokenFrom: setting({
      flag: 'token-from',
      placeholder: 'FILE',
      group: 'Options',
      completes: 'file',
      describe: 'File that holds the token, - for standard input',
      schema: path.optional(),
    }),
    dataDirectory: routerDirectorySetting,
    yes: yesSetting,
  },
  examples: [
    {
      comment: 'Once, on the router; then start it',
      line: 'quorate router enrol --token TOKEN --data-dir /var/lib/quorate-edge-7 && quorate router --config /var/lib/quorate-edge-7/quorate.yaml',
    },
  ],
  async run({ out }, given) {
    if ((given.token === undefined) === (given.tokenFrom === undefined))
      throw usageError('exactly one of --token and --token-from is needed', 'Give what `quorate auth enrol` printed.');
    const token = decodeToken(given.token ?? (await readGiven(given.tokenFrom ?? '')));
    const done = await out.during('Handing in the key', enrol(token, resolve(given.dataDirectory), Date.now()));
    if (out.json) out.printJson(done);
    else
      out.print(
        `${out.style('good', '✔')} router ${done.router} may connect\n  quorate router --config ${shellWord(done.configFile)}`,
      );
  },
});
