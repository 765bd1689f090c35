/** Checks the documents for broken links, and for traces of a developer's machine. */
import { existsSync, globSync, lstatSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { checkoutRoot } from '../../support/checkout.js';

export interface Document {
  /** Relative to the checkout. */
  readonly name: string;
  readonly text: string;
}

/** All Markdown files of the project, but no symbolic links. */
export function documents(): readonly Document[] {
  const exclude = ['**/node_modules', 'dist'];
  return globSync('**/*.md', { cwd: checkoutRoot, exclude })
    .filter((name) => lstatSync(path.join(checkoutRoot, name)).isFile())
    .map((name) => ({ name, text: readFileSync(path.join(checkoutRoot, name), 'utf8') }));
}

/**
 * Returns a message for each broken link. External links are not checked. The document's name is relative to `root`.
 */
export function brokenLinks(document: Document, root = checkoutRoot): readonly string[] {
  return linksIn(document.text).flatMap((target) => {
    if (/^[a-z]+:/.test(target)) return [];
    const [file = '', anchor] = target.split('#');
    const absolute = file === '' ? path.join(root, document.name) : path.join(root, path.dirname(document.name), file);
    if (path.relative(root, absolute).startsWith('..'))
      return [`${document.name}: ${target} leads out of the repository`];
    if (!existsSync(absolute)) return [`${document.name}: there is no ${target}`];
    if (anchor === undefined || !absolute.endsWith('.md')) return [];
    return anchorsIn(readFileSync(absolute, 'utf8')).has(anchor)
      ? []
      : [`${document.name}: there is no heading for ${target}`];
  });
}

export function linksIn(text: string): readonly string[] {
  const prose = withoutCode(text);
  const inline = [...prose.matchAll(/\]\(([^)\s]+)(?: "[^"]*")?\)/g)].map(([, target = '']) => target);
  const html = [...prose.matchAll(/(?:href|src)="([^"]+)"/g)].map(([, target = '']) => target);
  return [...inline, ...html];
}

/**
 * Returns the anchors of a document. Headings are converted as on GitHub: letters become lower case, spaces become
 * hyphens, punctuation is removed, and duplicates are numbered.
 */
export function anchorsIn(text: string): ReadonlySet<string> {
  const anchors = new Set<string>([...text.matchAll(/<a id="([^"]+)"/g)].map(([, id = '']) => id));
  const counts = new Map<string, number>();
  for (const [, heading = ''] of withoutBlocks(text).matchAll(/^#{1,6} (.+)$/gm)) {
    const words = heading.replace(/\[([^\]]*)\]\([^)]*\)/g, '$1').trim();
    const anchor = words
      .toLowerCase()
      .replace(/[^\p{L}\p{N}\s_-]/gu, '')
      .replace(/\s/g, '-');
    const count = counts.get(anchor) ?? 0;
    counts.set(anchor, count + 1);
    anchors.add(count === 0 ? anchor : `${anchor}-${count}`);
  }
  return anchors;
}

/** Finds paths and names of a developer's machine. */
export function tracesOfTheWorkplace({ name, text }: Document): readonly string[] {
  const traces = [/\/(?:work|home|Users|root)\/[a-z]\S*/g, /\/tmp\/\S+/g, /\bfarm-\w+/g];
  return traces.flatMap((trace) => [...text.matchAll(trace)].map(([found]) => `${name}: ${found}`));
}

function withoutBlocks(text: string): string {
  return text.replace(/^```[\s\S]*?^```$/gm, '');
}

function withoutCode(text: string): string {
  return withoutBlocks(text).replace(/`[^`\n]*`/g, '');
}
