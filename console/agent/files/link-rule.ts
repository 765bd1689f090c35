/** Decides which links the data may put into a rule's folder. The agent checks this itself, and trusts no controller. Pure. */
import { dirname, join, resolve } from 'node:path';
import { innerTarget, typesOf } from '../../../messaging/contents/links.js';
import { visibleLine } from '../../../messaging/util/escapes.js';
import { shortened } from '../../../messaging/wire/kinds/document.js';
import type { DeliveredEntry } from '../rules/field.js';
import { isBelow } from './folder.js';

export interface LinkRule {
  /** The folder as the rule names it, and its real path. */
  readonly path: string;
  readonly realPath: string;
  readonly linksTo: readonly string[];
}

/** Why the entries cannot be delivered; undefined if each link leads to a delivered entry, or to a place that the rule allows. */
export function linkProblem(entries: readonly DeliveredEntry[], rule: LinkRule): string | undefined {
  const links = entries.filter((entry) => entry.type === 'link');
  const types = typesOf(
    links.length === 0 ? [] : entries.map(({ path, type }) => ({ path, type: type === 'plain' ? 'file' : type })),
  );
  const folders = [rule.path, rule.realPath];
  // A link to an allowed link is allowed too. Such chains occur in /etc/ssl/certs.
  const allowed = links.filter((link) => innerTarget(link, types, folders) === undefined && isAllowed(link, rule));
  const targets = new Map([...types, ...allowed.map(({ path }) => [path, 'file'] as const)]);
  const refused = links.find((link) => innerTarget(link, targets, folders) === undefined && !isAllowed(link, rule));
  const shown = (text: string) => visibleLine(shortened(text));
  return (
    refused &&
    `the link ${shown(refused.path)} leads to ${shown(refused.target)}, which is no delivered file or subfolder; to allow that, add its target to \`linksTo\` in the rule`
  );
}

/**
 * Whether `linksTo` allows the target. `..` is accepted only at the start: after a name, which may be a link, the text of the
 * target no longer says where it leads.
 */
function isAllowed(
  { path, target }: { readonly path: string; readonly target: string },
  { realPath, linksTo }: LinkRule,
): boolean {
  if (target === '' || target.includes('\0')) return false;
  if (linksTo.includes('/')) return true;
  if (
    target
      .replace(/^(?:\.\.?\/+)*(?:\.\.$)?/, '')
      .split('/')
      .includes('..')
  )
    return false;
  const reached = resolve(dirname(join(realPath, path)), target);
  return linksTo.some((allowed) => reached === allowed || isBelow(allowed, reached));
}
