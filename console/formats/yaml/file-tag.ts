/** The tags `!file PATH` and `!folder PATH`, which stand for files within the data of a config. */
import { type Document, isScalar, type Node, visit } from 'yaml';
import { toQuorateError } from '../../../messaging/wire/errors.js';
import { YamlProblem } from './yaml-checks.js';
import { keyOf } from './yaml-data.js';

export const fileTags = ['!file', '!folder'] as const;

export interface TaggedPath {
  readonly tag: (typeof fileTags)[number];
  /** As it was written. */
  readonly path: string;
}

/**
 * A Git LFS pointer, a blank file, an empty folder, or a path that git ignores. The stored data decides whether it is a
 * mistake.
 */
export interface SuspectFile {
  readonly type: 'pointer' | 'blank' | 'folder' | 'ignored';
  /** Its path, for messages. */
  readonly name: string;
  /** Its path within the folder of `!folder`; absent if it is the tagged file or folder itself. */
  readonly key?: string | undefined;
}

export interface TaggedValue {
  /** The text of a small file, or else a reference. */
  readonly value: string | Readonly<Record<string, string>>;
  readonly suspects: readonly SuspectFile[];
}

/** @throws QuorateError */
export type FileReader = (tagged: TaggedPath) => TaggedValue;

export const mayHaveFileTags = (text: string): boolean => fileTags.some((tag) => text.includes(tag));

const fileTagOf = (node: Node) => fileTags.find((tag) => tag === node.tag);

/** The paths that documents name with the tags, even if they have errors. */
export function taggedPaths(documents: readonly Document.Parsed[]): readonly TaggedPath[] {
  const paths: TaggedPath[] = [];
  for (const document of documents)
    visit(document, {
      Scalar(_key, node) {
        const tag = fileTagOf(node);
        if (tag !== undefined) paths.push({ tag, path: String(node.value) });
      },
    });
  return paths;
}

/**
 * Replaces each tagged path with the value of its files, and returns the suspect files of each node that has some.
 * @param readFile undefined if the document is in no folder
 * @throws YamlProblem
 */
export function resolveFileTags(
  document: Document.Parsed,
  readFile: FileReader | undefined,
  lineAt: (offset?: number) => number,
): ReadonlyMap<unknown, readonly SuspectFile[]> {
  const found = new Map<unknown, readonly SuspectFile[]>();
  visit(document, {
    Node(key, node, ancestors) {
      const tag = fileTagOf(node);
      if (tag === undefined) return;
      const problem = (message: string, remedy: string) => new YamlProblem(lineAt(node.range?.[0]), message, remedy);
      if (readFile === undefined)
        throw problem(
          `the tag ${tag} is not supported here`,
          'It works in a YAML file that is named with `quorate apply -f FILE`. Here, write the text itself.',
        );
      const keys = ancestors.map(keyOf).filter((each) => each !== undefined);
      const [field, inner] = keys.includes('spec') ? keys.slice(keys.indexOf('spec') + 1) : [];
      if (key === 'key' || field !== 'data' || inner === undefined || !isScalar(node) || node.value === '')
        throw problem(
          `${tag} needs a path, and works only for a value within the data of a config`,
          `Write it below \`spec\` and \`data\`, as in \`${tag === '!file' ? 'conf: !file nginx.conf' : 'files: !folder conf.d'}\`.`,
        );
      try {
        const { value, suspects } = readFile({ tag, path: String(node.value) });
        if (suspects.length > 0) found.set(node, suspects);
        const source = typeof value === 'string' ? value : JSON.stringify(value);
        // As a quoted scalar, the text is never read as a number.
        Object.assign(node, { value, source, tag: undefined, type: 'QUOTE_DOUBLE' });
      } catch (error) {
        const { message, remedy } = toQuorateError(error);
        throw problem(message, remedy);
      }
    },
  });
  return found;
}
