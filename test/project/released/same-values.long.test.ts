/** A generated file that the latest release reads as its author meant it gives the same values today. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { isDeepStrictEqual } from 'node:util';
import test, { type ExecutionContext } from 'ava';
import { readEntityFile } from '../../../console/change/input/apply/entity-files.js';
import { loadConfigFile } from '../../../console/cli/config/file.js';
import type { EntityDocument } from '../../../console/model-files/entity-document.js';
import { isJsonMap } from '../../../messaging/wire/kinds/document.js';
import { seededRandom } from '../../support/random.js';
import { testSeed } from '../../support/seed.js';
import { temporaryDirectory } from '../../support/temporary-directory.js';
import { releaseRefused } from '../hosts/packages.js';
import { commits, compileRelease, latestRelease as release } from './sources.js';
import { type Fields, remarks, Typist, tightRemarks } from './typed-files.js';

const files = 1_500;

/** The modules below `console/` of the release that read settings and entities. */
const readers = ['cli/config/file', 'change/input/apply/entity-files'];

const keys = [
  'cluster',
  'nats',
  'logLevel',
  'node.name',
  'node.bootstrap',
  'node.backup.dir',
  'node.backup.keep',
  'router.apply',
];
const settingsFile = path.join(temporaryDirectory('settings'), 'quorate.yaml');

const settingsOf = (fields: Fields) =>
  keys.map((key) =>
    key.split('.').reduce<unknown>((outer, name) => (isJsonMap(outer) ? outer[name] : undefined), fields),
  );

const settingsBy = (load: typeof loadConfigFile) => (text: string) => {
  writeFileSync(settingsFile, text);
  const file = load(settingsFile, new Set(keys));
  return keys.map((key) => file.get(key));
};

const fieldsOf = (documents: readonly EntityDocument[]) =>
  documents.map(({ kind, name, tags, spec }) => ({ kind, name, tags, spec }));

function resultOf(read: () => unknown): unknown {
  try {
    return JSON.parse(JSON.stringify(read()));
  } catch (error) {
    return String(error);
  }
}

type Read = (text: string) => unknown;

function compare(
  t: ExecutionContext,
  generate: () => readonly [text: string, meant: unknown],
  released: Read,
  today: Read,
): void {
  const correct = Array.from({ length: files }, generate)
    .map(([text, meant]) => ({ text, meant: resultOf(() => meant) }))
    .filter(({ text, meant }) =>
      isDeepStrictEqual(
        resultOf(() => released(text)),
        meant,
      ),
    );
  t.true(correct.length > files / 10, `the release has read only ${correct.length} files correctly`);
  const broken = correct.flatMap(({ text, meant }) => {
    const result = resultOf(() => today(text));
    return isDeepStrictEqual(result, meant) ? [] : JSON.stringify({ text, result });
  });
  t.deepEqual(broken.sort((one, other) => one.length - other.length).slice(0, 5), []);
}

(releaseRefused(commits[release]) === null ? test.serial : test.skip)(
  `files that release ${release} reads correctly give the same values`,
  async (t) => {
    t.timeout(300_000);
    const folder = await compileRelease(release, 'messaging,console');
    const [config, entities] = await Promise.all(
      readers.map((name) => import(pathToFileURL(path.join(folder, 'dist/console', `${name}.js`)).href)),
    );
    const typist = new Typist(seededRandom(testSeed()), [...remarks, ...tightRemarks]);
    const settings = (fields = typist.settings()) => [typist.type(fields), settingsOf(fields)] as const;
    compare(t, () => settings(), settingsBy(config.loadConfigFile), settingsBy(loadConfigFile));
    // The byte order mark and carriage returns are removed when a file is read, before these functions see it.
    const entity = (fields = typist.entity(true)) =>
      [typist.type(fields).replaceAll(/[\r\uFEFF]/g, ''), [fields]] as const;
    compare(
      t,
      () => entity(),
      (text) => fieldsOf(entities.readEntityFile(text, 'f.yaml', undefined).documents),
      (text) => fieldsOf(readEntityFile(text, 'f.yaml', undefined).documents),
    );
  },
);
