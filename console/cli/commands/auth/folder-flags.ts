/**
 * A command that is printed as advice must act on the same deployment as the command that printed it. Without --dir, it would use
 * ./quorate-auth, which may belong to another cluster.
 */
import { resolve } from 'node:path';
import { QuorateError } from '../../../../messaging/errors.js';
import { shellWord } from '../../../../messaging/text/shell-word.js';
import { defineCommand } from '../command.js';

export const defaultFolder = 'quorate-auth';

export interface Folder {
  readonly directory: string;
  /** The value of --nats, if it replaces the servers of the deployment. */
  readonly servers?: readonly string[] | undefined;
}

/** A command ends at a backtick or at the end of its line. */
const folderCommands =
  /quorate (?:auth (?:(add|enrol|revoke|rotate|push|list|leaf)|set)|deploy (?:plan|add|remove)|routers retire)\b[^`\n]*/g;

/** Adds --dir and --nats to the commands in `text` that need them. A text that mentions --dir is left as it is. */
export function withFolderFlags(text: string, { directory, servers }: Folder): string {
  if (text.includes('--dir')) return text;
  const dir = resolve(directory) === resolve(defaultFolder) ? '' : ` --dir ${shellWord(resolve(directory))}`;
  return text.replaceAll(folderCommands, (command, reachesNats: string | undefined) => {
    const needsNats = servers !== undefined && reachesNats !== undefined && !command.includes('--nats');
    return `${command}${dir}${needsNats ? ` --nats ${shellWord(servers.join(','))}` : ''}`;
  });
}

/** Defines a command that uses the folder, and completes the commands in the remedies of its errors. */
export const defineFolderCommand: typeof defineCommand = (definition) =>
  defineCommand({
    ...definition,
    async run(context, given) {
      try {
        return (await definition.run(context, given)) ?? 0;
      } catch (error) {
        if (!(error instanceof QuorateError)) throw error;
        const { directory = defaultFolder, servers }: Partial<Folder> = given;
        throw Object.assign(error, { remedy: withFolderFlags(error.remedy, { directory, servers }) });
      }
    },
  });
