import { defaultFolder, type Folder, FolderError, folderFlags } from '../../../admin/auth/folder-flags.js';
import { defineCommand } from '../command.js';

/** Defines a command that uses the folder of keys, so that the remedies of its errors name the same folder and servers. */
export const defineFolderCommand: typeof defineCommand = (definition) =>
  defineCommand({
    ...definition,
    async run(context, given) {
      try {
        return (await definition.run(context, given)) ?? 0;
      } catch (error) {
        if (!(error instanceof FolderError)) throw error;
        const { directory = defaultFolder, servers, tlsFirst }: Partial<Folder> = given;
        throw Object.assign(error, { remedy: error.remedyWith(folderFlags({ directory, servers, tlsFirst })) });
      }
    },
  });
