import { readFileSync } from 'node:fs';
import path from 'node:path';
import test from 'ava';
import {
  hasLeafPortFault,
  natsServerVersionShipped,
  serverVersionFindings,
} from '../../../../../messaging/rules/operations/server-versions.js';
import { checkoutRoot } from '../../../../support/checkout.js';

/** A version, its outcome without a port for leaf nodes, and its outcome with one. `ok` mentions a fault. */
const versions = [
  ['2.8.4', 'fail', 'fail'],
  ['2.9.10', 'warn', 'warn'],
  ['2.10.7', 'warn', 'warn'],
  ['2.10.18', 'warn', 'warn'],
  ['2.10.19-RC.1', 'warn', 'warn'],
  ['2.10.19', 'ok', 'warn'],
  ['2.10.27', 'ok', 'warn'],
  ['2.11.0', 'warn', 'warn'],
  ['2.11.14', 'warn', 'warn'],
  ['2.11.15', 'ok', 'warn'],
  ['2.11.17', 'ok', 'warn'],
  ['2.12.0-preview.1', 'warn', 'warn'],
  ['2.12.5', 'warn', 'warn'],
  ['2.12.6', 'ok', 'warn'],
  ['2.12.15', 'ok', 'warn'],
  ['2.14.2', 'ok', 'warn'],
  ['2.14.3', '', ''],
  ['3.0.0', '', ''],
  [natsServerVersionShipped, '', ''],
] as const;

test('each version of nats-server is judged by its faults, and by its port for leaf nodes', (t) => {
  const judged = (version: string, isOpen: boolean): string =>
    serverVersionFindings('a', version, isOpen)
      .map(({ outcome }) => outcome)
      .join();
  t.deepEqual(
    versions.map(([version]) => [version, judged(version, false), judged(version, true)]),
    versions.map((row) => [...row]),
  );
});

test('the port for leaf nodes is tried for each version on which it matters', (t) => {
  for (const [version, , withPort] of versions) t.is(hasLeafPortFault(version), withPort !== '', version);
});

test('a warning names the advisories that apply to the version', (t) => {
  for (const [version, advisories] of [
    ['2.10.27', '58250'],
    ['2.11.14', '33249 58250 58254'],
    ['2.11.16', '58250 58254'],
    ['2.11.17', '58254'],
    ['2.12.7', '58250 58254'],
    ['2.12.8', '58254'],
  ] as const) {
    const [finding] = serverVersionFindings('a', version, true);
    t.is(finding?.sentence.match(/(?<=CVE-2026-)\d+/g)?.join(' '), advisories, version);
  }
});

test('the remedy names a version of nats-server that has none of the faults that were named', (t) => {
  t.regex(serverVersionFindings('a', '2.9.10', false)[0]?.remedy ?? '', /2\.10\.19 or later/);
  t.regex(serverVersionFindings('a', '2.10.7', true)[0]?.remedy ?? '', /2\.14\.3 or later, preferably to the newest/);
});

test('the shipped manifest has the default version of nats-server', (t) => {
  const manifest = readFileSync(path.join(checkoutRoot, 'deploy/kubernetes/nats.yaml'), 'utf8');
  t.is(/image: .*nats:(.*)/.exec(manifest)?.[1], natsServerVersionShipped);
});
