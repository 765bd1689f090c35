/** A rule on a site is hard to change, and one without `health` confirms no stage. So every example needs a real check. */
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import { parseAllDocuments } from 'yaml';
import { checkoutRoot } from '../../support/checkout.js';
import { documents } from './links.js';

/** Every map with the key `reload`, however deep it lies. */
function rulesIn(value: unknown): readonly Record<string, unknown>[] {
  if (typeof value !== 'object' || value === null) return [];
  return 'reload' in value ? [value] : Object.values(value).flatMap(rulesIn);
}

test('every shipped and documented rule has a health check', (t) => {
  const shipped = readdirSync(path.join(checkoutRoot, 'deploy'), { recursive: true, encoding: 'utf8' })
    .filter((name) => /\.ya?ml$/.test(name))
    .map((name) => ({ name, yaml: readFileSync(path.join(checkoutRoot, 'deploy', name), 'utf8') }));
  const documented = documents().flatMap(({ name, text }) =>
    Array.from(text.matchAll(/^ *```\w*\n([\s\S]*?)^ *```/gm), ([, yaml = '']) => ({ name, yaml })),
  );
  const examples = [...shipped, ...documented].filter(({ yaml }) => /\breload:/.test(yaml));
  t.true(examples.length >= 9);
  for (const { name, yaml } of examples) {
    const rules = parseAllDocuments(yaml).flatMap((each) => rulesIn(each.toJS()));
    t.not(rules.length, 0, name);
    for (const { reload, health = '' } of rules) t.notRegex(String(health), /^(true|:)?$/, `${name}: ${reload}`);
  }
});
