/** The tag `!file PATH`, which stands for the text of a file within the data of a config. */
import { type Document, isScalar, visit } from 'yaml';
import { toQuorateError } from '../../../messaging/wire/errors.js';
import { YamlProblem } from './yaml-checks.js';
import { keyOf } from './yaml-data.js';

export const fileTag = '!file';

/** Returns the text for a path as it was written. @throws QuorateError */
export type FileReader = (path: string) => string;

/** The paths that documents name with the tag, even if they have errors. */
export function taggedPaths(documents: readonly Document.Parsed[]): readonly string[] {
  const paths: string[] = [];
  for (const document of documents)
    visit(document, { Scalar: (_key, { tag, value }) => void (tag === fileTag && paths.push(String(value))) });
  return paths;
}

/**
 * Replaces each tagged path with the text of its file.
 * @param readFile undefined if the document is in no folder
 * @throws YamlProblem
 */
export function resolveFileTags(
  document: Document.Parsed,
  readFile: FileReader | undefined,
  lineAt: (offset?: number) => number,
): void {
  visit(document, {
    Node(key, node, ancestors) {
      if (node.tag !== fileTag) return;
      const problem = (message: string, remedy: string) => new YamlProblem(lineAt(node.range?.[0]), message, remedy);
      if (readFile === undefined)
        throw problem(
          'the tag !file is not supported here',
          'It works in a YAML file that is named with `quorate apply -f FILE`. Here, write the text itself.',
        );
      const keys = ancestors.map(keyOf).filter((each) => each !== undefined);
      const [field, inner] = keys.includes('spec') ? keys.slice(keys.indexOf('spec') + 1) : [];
      if (key === 'key' || field !== 'data' || inner === undefined || !isScalar(node) || node.value === '')
        throw problem(
          '!file needs a path, and works only for a value within the data of a config',
          'Write it below `spec` and `data`, as in `conf: !file nginx.conf`.',
        );
      try {
        const value = readFile(String(node.value));
        // As a quoted scalar, the text is never read as a number.
        Object.assign(node, { value, source: value, tag: undefined, type: 'QUOTE_DOUBLE' });
      } catch (error) {
        const { message, remedy } = toQuorateError(error);
        throw problem(message, remedy);
      }
    },
  });
}
