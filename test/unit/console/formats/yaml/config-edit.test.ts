/** A setting that is added to a file leaves the operator's other lines as they are. */
import test from 'ava';
import * as fc from 'fast-check';
import { parse } from 'yaml';
import { withSettings } from '../../../../../console/formats/yaml/config-edit.js';
import { drawn } from '../../../../support/texts.js';

const own = "# ours\ncluster: 'a b'\nnode:\n  dataDir: /srv/data\n  backup:\n    keep: 7 # a week\n";

test('adding a text, a number or a list changes no other line', async (t) => {
  const text = fc.string({ minLength: 1 });
  const value = fc.oneof(text, fc.nat(), fc.array(text, { minLength: 1 }));
  const property = fc.asyncProperty(fc.constantFrom('nats', 'node.id', 'tls.caFile'), value, async (key, added) => {
    const written = withSettings(own, 'quorate.yaml', { [key]: added });
    t.is(written.slice(0, own.length), own);
    t.deepEqual(
      key.split('.').reduce((map, name) => map[name], parse(written)),
      added,
    );
  });
  await fc.assert(property, drawn(200));
});
