/** The pages of the manual agree with one another, and keep their form. */
import test from 'ava';
import { documents } from './links.js';

const guides = documents().filter(({ name }) => name.startsWith('docs/guides/'));
const textOf = (page: string): string => documents().find(({ name }) => name.endsWith(page))?.text ?? '';

test('no two guides enrol the same router, unless one revokes it first', (t) => {
  // Static keys belong to another deployment.
  const names = guides
    .filter(({ name }) => !name.endsWith('static-keys.md'))
    .flatMap(({ text }) =>
      [...text.matchAll(/^quorate auth enrol router (\S+)/gm)]
        .map(([, router]) => router)
        .filter((router) => !text.includes(`auth revoke router ${router}\n`)),
    );
  t.true(names.length > 3);
  t.deepEqual(names, [...new Set(names)]);
});

test('the rule about secrets names each flag to which a guide gives one', (t) => {
  const rule = /^No flag takes .*/m.exec(textOf('reference/cli.md'))?.[0] ?? '';
  for (const { name, text } of guides)
    for (const [, flag] of text.matchAll(/(--[a-z-]+) (?:TOKEN|PASSWORD|SEED)\b/g))
      t.true(rule.includes(`\`${flag}\``), `${name}: ${flag}`);
});

test('no command for a host needs npm or Node, which a host with the archive lacks', (t) => {
  for (const { name, text } of guides) t.notRegex(text, /(^|[(|&;] ?)(npm|npx|node) .*# on 10\./m, name);
});

test('the guides name the same needs of a new host, and only one gives the order of an upgrade', (t) => {
  for (const { name, text } of guides)
    for (const [sentence] of text.matchAll(/(?:New hosts|Such a host) needs? .*/g))
      t.regex(sentence, /nats-server/, name);
  const ordering = documents().filter(({ text }) => /Upgrade the (routers|hosts|controllers) first/.test(text));
  t.deepEqual(
    ordering.map(({ name }) => name),
    ['docs/guides/upgrades.md'],
  );
});

test('each procedure has a symptom, an effect, a warning, steps and a check, in this order', (t) => {
  for (const procedure of textOf('guides/operations.md').split('\n### ').slice(1))
    t.regex(procedure, /\n\*\*Symptom:.*\n\n\*\*Effect:.*\n\n\*\*Do not.*\n\n(\d\. .*\n)+\n\*\*Verify:/);
});

test('no step of a procedure is an alternative to another', (t) => {
  t.notRegex(textOf('guides/operations.md'), /^\d\. (\*\*|Otherwise)/m);
});

test('each release says what an operator must do', (t) => {
  for (const release of textOf('CHANGELOG.md').split('\n## ').slice(1))
    t.regex(release, /\*\*You must\*\*\n(\n\*.+\*\n)?- /);
});

test('no guide names an earlier release', (t) => {
  for (const { name, text } of guides) t.notRegex(text, /(?<![\d.])0\.[1-9]\.0\b(?!\.\d)/, name);
});
