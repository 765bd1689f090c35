/**
 * Paths of this program. This file is at the same depth below the package root in the compiled and in the packed build.
 */
import path from 'node:path';
import { fileURLToPath } from 'node:url';

export const packageRoot = fileURLToPath(new URL('../..', import.meta.url));

/** The command `quorate`, for starting further processes. */
export const program = path.join(packageRoot, 'dist', 'packed', 'quorate.js');
