/** `quorate router enrol` and `rotate`: a router obtains or replaces its own key. */

import { dirname, resolve } from 'node:path';
import { makeDirectory } from '../../../../messaging/files/make-directory.js';
import { openConnection } from '../../../../messaging/nats/connection.js';
import { readCreds } from '../../../../messaging/nats/credentials/credential-files.js';
import { parseCreds, userClaimsOf } from '../../../../messaging/nats/credentials/creds.js';
import { shellWord } from '../../../../messaging/util/shell-word.js';
import { QuorateError } from '../../../../messaging/wire/errors.js';
import { toIdentifier } from '../../../../messaging/wire/identifiers.js';
import { subjectsOf } from '../../../../messaging/wire/subjects.js';
import { enrol } from '../../../auth/enrolment/enrol.js';
import { obtainCreds, overRouterLink } from '../../../auth/enrolment/key-request.js';
import { currentServers } from '../../../auth/enrolment/router-config.js';
import { storedProxy } from '../../../auth/enrolment/router-proxy.js';
import { ignoreSecrets } from '../../../auth/folder/gitignore.js';
import { path } from '../../../formats/value-schemas.js';
import { connectionOptions } from '../../../session/session.js';
import {
  connectionSettings,
  dataDirectoryFlag,
  routerDirectorySetting,
  setting,
  yesSetting,
} from '../../config/common.js';
import { givenToken, tokenSettings } from '../../flags/token.js';
import { defineCommand } from '../../framework/command.js';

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
    const directory = resolve(given.dataDirectory);
    makeDirectory(directory, 0o700);
    ignoreSecrets(directory, ['router.creds*', 'router.seed*']);
    const done = await out.during('Submitting the key', enrol(token, directory, Date.now()));
    out.result(
      done,
      () =>
        `${out.style('good', '✔')} router ${done.router} may connect\n  quorate router --config ${shellWord(done.configFile)}`,
    );
  },
});

export const routerRotateCommand = defineCommand({
  path: ['router', 'rotate'],
  summary: 'Replace the key of this router',
  description:
    'Creates a key, has the leader sign it, tests it, and replaces the creds file. A running router uses it from its next connection on, without a restart. The old key can no longer be used to obtain a new one, but NATS accepts it until `quorate auth push` revokes it, because controllers cannot revoke keys. If the command is interrupted, run it again. Needs operator mode.',
  settings: {
    ...connectionSettings,
    dataDirectory: setting({
      ...dataDirectoryFlag,
      key: 'router.dataDir',
      describe: 'Data directory of the router, with the servers that it has learned',
      defaultText: 'the folder of the creds file',
      schema: path.optional(),
    }),
    yes: yesSetting,
  },
  examples: { 'On the router': 'quorate router rotate --config /var/lib/quorate-edge-7/quorate.yaml' },
  async run({ out }, given) {
    const { cluster, credsFile } = given;
    if (credsFile === undefined)
      throw new QuorateError('invalid-config', 'the router has no creds file, which only operator mode provides', {
        remedy: 'Name its quorate.yaml with --config. With static keys, revoke the router and enrol it again.',
      });
    const creds = readCreds(credsFile);
    const router = toIdentifier(userClaimsOf(creds)?.name ?? '');
    const directory = given.dataDirectory ?? dirname(credsFile);
    const configured = { ...connectionOptions(given), proxyEnv: storedProxy(directory) };
    const servers = await currentServers(configured.servers, directory, cluster);
    const own = { ...configured, ...overRouterLink, servers, credsFile, name: `quorate rotate ${router}` };
    const connection = await openConnection({ ...own, inbox: subjectsOf(cluster).inbox('router', router) });
    try {
      const exchange = { cluster, router, connection, seed: parseCreds(creds)?.seed ?? '', own };
      const publicKey = await out.during('Submitting the key', obtainCreds(exchange));
      out.result(
        { router, publicKey, credsFile },
        () =>
          `${out.style('good', '✔')} router ${router} has a new key, in ${credsFile}\n  the old key works until you run, on the operator's machine: quorate auth push`,
      );
    } finally {
      await connection.close();
    }
  },
});
