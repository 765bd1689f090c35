/** Opens text in the operator's editor. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { readTextFile } from '../../messaging/files/text-file.js';
import { QuorateError } from '../../messaging/wire/errors.js';

export async function editText(text: string, fileName: string, env: NodeJS.ProcessEnv): Promise<string> {
  const editor = env['VISUAL'] || env['EDITOR'] || 'vi';
  const folder = await mkdtemp(join(tmpdir(), 'quorate-edit-'));
  try {
    const file = join(folder, fileName);
    await writeFile(file, text, { mode: 0o600 });
    // A shell starts the editor, because $EDITOR may contain arguments. The file name is a quoted parameter, so the shell does
    // not interpret it.
    const child = spawn('/bin/sh', ['-c', `${editor} "$0"`, file], { stdio: 'inherit' });
    const [code, signal] = await once(child, 'exit');
    if (code !== 0)
      throw new QuorateError(
        'not-confirmed',
        `the editor (${editor}) failed with ${signal ?? `exit code ${code}`}; nothing was changed`,
        { remedy: 'To use another editor: EDITOR=nano quorate model edit ...' },
      );
    return readTextFile(file, { what: 'the edited file' });
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}
