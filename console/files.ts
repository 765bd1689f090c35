/** The compatibility checks of earlier releases load the reader of key bindings from this path. */
export { readKeys } from './tui/files.js';
