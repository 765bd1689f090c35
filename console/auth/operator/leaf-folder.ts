/** The files in the folder of a leaf node. Only texts that Quorate has written there are replaced or deleted. */
import { rmdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { keepAside } from '../../../messaging/files/keep-aside.js';
import { type NamedText, presentTexts } from '../../../messaging/files/written-files.js';
import { ignoringErrors } from '../../../messaging/util/try-or.js';
import type { AuthStore } from '../folder/store.js';
import { writtenLeafFiles } from '../folder/upgrade-folder.js';
import { fileNames } from '../static/nats-config.js';

export const linkFile = 'link.creds';

const listName = '.written.sha256';
const keyNames = [linkFile, fileNames.systemLink, fileNames.certificate, fileNames.privateKey, fileNames.authority];

const textsIn = (folder: string, names: readonly string[]) => presentTexts(names, (name) => join(folder, name));

const writtenIn = (folder: string, isNew: boolean) =>
  writtenLeafFiles(join(folder, listName), isNew ? [] : textsIn(folder, keyNames));

/** @param isNew whether the key folder has not known this leaf node */
export function writeLeafFiles(store: AuthStore, leaf: string, files: readonly NamedText[], isNew = false): void {
  const folder = store.leafFolder(leaf);
  const written = writtenIn(folder, isNew).with(files);
  store.write(join(folder, listName), written.text);
  for (const { name, text } of files) {
    if (written.findsOther(name, join(folder, name))) keepAside(join(folder, name));
    store.write(join(folder, name), text);
  }
}

export function removeLeafFiles(store: AuthStore, leaf: string): void {
  const folder = store.leafFolder(leaf);
  const written = writtenIn(folder, false);
  for (const file of textsIn(folder, [...keyNames, fileNames.server]))
    if (written.has(file)) rmSync(join(folder, file.name));
  rmSync(join(folder, listName), { force: true });
  ignoringErrors(() => rmdirSync(folder));
}
