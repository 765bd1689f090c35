/**
 * Runs members of an older build together with members of this build, as in a rolling upgrade. `QUORATE_TEST_OLD_BUILD`
 * names the `dist` folder of the older build. Each start of a controller then picks a build at random, so members are
 * upgraded and downgraded at any moment.
 */
import { registerHooks } from 'node:module';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { peerVersions, supportedVersions } from '../../../messaging/wire/protocol.js';
import { decodeRaftMessage, encodeRaftMessage, type RaftWireMessage } from '../../../messaging/wire/raft-codec.js';
import { Member } from '../../../node/member/member.js';
import { SnapshotFetcher, SnapshotServer } from '../../../node/member/snapshot-transfer.js';
import type { Message } from '../../../node/raft/types.js';

export interface Build {
  readonly name: 'this' | 'older';
  readonly Member: typeof Member;
  readonly SnapshotFetcher: typeof SnapshotFetcher;
  readonly SnapshotServer: typeof SnapshotServer;
  readonly encodeRaftMessage: typeof encodeRaftMessage;
  readonly decodeRaftMessage: typeof decodeRaftMessage;
}

export const thisBuild: Build = {
  name: 'this',
  Member,
  SnapshotFetcher,
  SnapshotServer,
  encodeRaftMessage,
  decodeRaftMessage,
};

const folder = process.env['QUORATE_TEST_OLD_BUILD'];
export const olderBuild: Build | undefined = folder === undefined ? undefined : await load(folder);

async function load(dist: string): Promise<Build> {
  const urlOf = (file: string): string => pathToFileURL(path.join(path.resolve(dist), file)).href;
  const errors = urlOf('messaging/wire/errors.js');
  // Both builds must use the same error class, because the older member handles errors that the simulated disk throws.
  registerHooks({
    resolve(specifier, context, nextResolve) {
      const resolved = nextResolve(specifier, context);
      return resolved.url === errors
        ? { ...resolved, url: new URL('../../../messaging/wire/errors.js', import.meta.url).href }
        : resolved;
    },
  });
  const parts: readonly object[] = await Promise.all(
    ['messaging/wire/raft-codec.js', 'node/member/member.js', 'node/member/snapshot-transfer.js'].map(
      (file) => import(urlOf(file)),
    ),
  );
  return Object.assign({}, ...parts, { name: 'older' });
}

/**
 * Returns the message as the receiver gets it. If either end runs the older build, the message goes through the
 * sender's encoder and the receiver's decoder. `incarnation` is that of the sending process.
 */
export function carried(message: Message, sender: Build, receiver: Build, incarnation: number): Message {
  if (sender === receiver && sender === thisBuild) return message;
  const bytes = sender.encodeRaftMessage({
    protocol: peerVersions(supportedVersions),
    clusterId: 'simulated',
    incarnation: incarnation,
    logTimeline: null,
    message: message as RaftWireMessage,
  });
  const decoded = receiver.decodeRaftMessage(bytes, message.from, message.to, peerVersions(supportedVersions));
  if (decoded === 'undecodable' || !('message' in decoded))
    throw new Error(`${message.type} of the ${sender.name} build is not understood`);
  return { ...decoded.message, ...(receiver === thisBuild ? { incarnation } : {}) } as Message;
}
