/** The flags that every command has. `config/common.ts` adds their schemas. */
import type { SettingText } from './described.js';

export const outputFormats = ['json', 'yaml', 'wide', 'name'] as const;

export const commonFlags = {
  json: { flag: 'json', env: 'QUORATE_JSON', group: 'Output', describe: 'Print JSON, for scripts' },
  format: {
    flag: 'output',
    alias: 'o',
    placeholder: 'FORMAT',
    group: 'Output',
    describe: 'json, yaml, wide (a table with every column, nothing cut) or name (only the names)',
    defaultText: 'a table; into a pipe, with tabs between its values',
    choices: outputFormats,
  },
  quiet: {
    flag: 'quiet',
    alias: 'q',
    group: 'Output',
    describe: 'Print results and errors only, no progress and no notes',
  },
  noColor: { flag: 'no-color', env: 'NO_COLOR', group: 'Output', describe: 'Use no colours, even on a terminal' },
  config: {
    flag: 'config',
    alias: 'c',
    env: 'QUORATE_CONFIG',
    placeholder: 'FILE',
    completes: 'file',
    group: 'Output',
    describe: 'Read settings from this YAML file',
    defaultText: './quorate.yaml, else ~/.config/quorate/config.yaml',
  },
} as const satisfies Record<string, SettingText>;
