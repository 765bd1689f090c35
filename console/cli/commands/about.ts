/** `quorate version`, `completion` and `man`: describe the program itself. */

import { softwareVersion } from '../../../messaging/version.js';
import { supportedVersions } from '../../../messaging/wire/protocol.js';
import { choice } from '../../formats/value-schemas.js';
import { scripts, shells } from '../description/completion.js';
import type { Tree } from '../description/described.js';
import { renderMan } from '../description/man.js';
import { argument, type Command, defineCommand } from '../framework/command.js';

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

export const completionCommand = defineCommand({
  path: ['completion'],
  summary: 'Print a script that completes commands, options and values',
  description:
    'The running cluster is asked for the ids of controllers, operations and routers, and for the names of snapshots and entities. If it does not answer within a second and a half, none are offered.',
  args: {
    shell: argument({
      placeholder: 'SHELL',
      required: true,
      choices: shells,
      describe: 'bash, zsh or fish',
      schema: choice(shells),
    }),
  },
  settings: {},
  examples: {
    'bash, where the package bash-completion is installed: from the next shell on':
      'mkdir -p ~/.local/share/bash-completion/completions && quorate completion bash > ~/.local/share/bash-completion/completions/quorate',
    'zsh, with `fpath+=~/.zfunc` before `compinit` in ~/.zshrc':
      'mkdir -p ~/.zfunc && quorate completion zsh > ~/.zfunc/_quorate',
    fish: 'mkdir -p ~/.config/fish/completions && quorate completion fish > ~/.config/fish/completions/quorate.fish',
  },
  async run({ out }, { shell }) {
    out.print(scripts[shell]);
  },
});

/** The manual covers all commands, including this one, so the list is passed as a function and read when printing. */
export function manCommand(all: () => Tree): Command {
  return defineCommand({
    path: ['man'],
    summary: 'Print the manual page, in the format that `man` reads',
    settings: {},
    examples: {
      'Read it': 'quorate man | man -l -',
      'Install it, as root': 'mkdir -p /usr/local/share/man/man1 && quorate man > /usr/local/share/man/man1/quorate.1',
    },
    async run({ out }) {
      const { root, commands } = all();
      out.print(renderMan(root, commands).trimEnd());
    },
  });
}
