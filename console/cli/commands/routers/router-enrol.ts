/** `quorate router enrol`: enrols a router with a one-time token. */

import { resolve } from 'node:path';
import { shellWord } from '../../../../messaging/util/shell-word.js';
import { enrol } from '../../../admin/auth/enrol.js';
import { routerDirectorySetting, yesSetting } from '../../config/common.js';
import { defineCommand } from '../command.js';
import { givenToken, tokenSettings } from './given-token.js';

export const routerEnrolCommand = defineCommand({
  path: ['router', 'enrol'],
  summary: 'Enrol this router, with a token that works once',
  description:
    'Creates a key in the data directory, submits the public key, waits until NATS accepts it, and writes a quorate.yaml with which `quorate router` starts. The seed never leaves this machine. If interrupted, run it again with the same token.',
  settings: {
    ...tokenSettings,
    dataDirectory: routerDirectorySetting,
    yes: yesSetting,
  },
  examples: {
    'Once, on the router; then start it':
      'quorate router enrol --token TOKEN --data-dir /var/lib/quorate-edge-7 && quorate router --config /var/lib/quorate-edge-7/quorate.yaml',
  },
  async run({ out }, given) {
    const token = await givenToken(given);
    const done = await out.during('Submitting the key', enrol(token, resolve(given.dataDirectory), Date.now()));
    out.result(
      done,
      () =>
        `${out.style('good', '✔')} router ${done.router} may connect\n  quorate router --config ${shellWord(done.configFile)}`,
    );
  },
});
