/** `quorate version`: shows the versions of the program, the protocol and Node. */

import { softwareVersion } from '../../../../messaging/version.js';
import { supportedVersions } from '../../../../messaging/wire/protocol.js';
import { defineCommand } from '../command.js';

export const versionCommand = defineCommand({
  path: ['version'],
  summary: 'Show the version of this program',
  settings: {},
  examples: { 'For a bug report': 'quorate version' },
  async run({ out }) {
    const found = {
      version: softwareVersion,
      protocol: supportedVersions,
      node: process.versions.node,
      platform: `${process.platform}-${process.arch}`,
    };
    out.result(
      found,
      () =>
        `quorate ${found.version}  ${out.style('dim', `protocol ${found.protocol.min} to ${found.protocol.max}, Node ${found.node}, ${found.platform}`)}`,
    );
  },
});
