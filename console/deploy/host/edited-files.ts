/** Keeps an installation from replacing what somebody else has put under the name of one of its files, or has edited there. */
import { existsSync } from 'node:fs';
import { presentTexts, WrittenFiles } from '../../../messaging/files/written-files.js';
import * as at from './layout.js';
import type { HostFile, Service } from './services.js';

/** Marks the foreign texts of the generated files, and adds the list of all generated texts as the first file. */
export function keepingEdits(services: readonly Service[]): readonly Service[] {
  const generated = services
    .flatMap(({ files }) => files)
    .flatMap((file) => (file.isGenerated === true ? { name: file.path, text: file.content(null) } : []));
  const written = WrittenFiles.read(at.writtenListFile) ?? new WrittenFiles().with(unlisted(generated));
  const text = written.with(generated).text;
  const list: HostFile = { path: at.writtenListFile, mode: 0o600, content: () => text, isLive: true };
  const guarded = (file: HostFile): HostFile =>
    file.isGenerated === true
      ? { ...file, isForeign: (present) => !written.has({ name: file.path, text: present }) }
      : file;
  return services.map((service, place) => ({
    ...service,
    files: [...(place === 0 ? [list] : []), ...service.files.map(guarded)],
  }));
}

/** Releases up to 0.9.0 kept no list. Their manual reserved the folder of nats-server, so its files count as theirs. */
function unlisted(generated: readonly { readonly name: string }[]) {
  const names = generated.map(({ name }) => name).filter((name) => name.startsWith(`${at.natsFolder}/`));
  return existsSync(at.recordFile) ? presentTexts(names) : [];
}

/** Whether the list shows that somebody has changed this generated file. */
export function isEdited(path: string): boolean {
  return WrittenFiles.read(at.writtenListFile)?.findsOther(path) ?? false;
}
