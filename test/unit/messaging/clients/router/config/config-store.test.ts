/** A handler whose types have all changed takes over only the record that is its own. */
import test from 'ava';
import { ConfigStore, contentOf } from '../../../../../../messaging/clients/router/config/config-store.js';

const [running, other] = [contentOf({ text: 'running' }), contentOf({ text: 'other' })];

for (const [title, { key = running.key, handled = ['new'], own = null }, expected] of [
  ['takes the record of the data that its program runs', {}, running],
  ['leaves a record with other data', { key: other.key }, null],
  ['leaves the record of another handler', { handled: ['new', 'old'] }, null],
  ['keeps its own last good data', { own: other }, other],
] as readonly [string, { key?: string; handled?: string[]; own?: typeof other }, typeof other | null][])
  test(`a handler with new types ${title}`, (t) => {
    const store = new ConfigStore({ cluster: 'c', router: 'r', directory: 'unused', raise() {} });
    store.recordOf(['old']).good = running;
    store.recordOf(['new']).good = own;
    store.inherit(['new'], key, handled);
    t.deepEqual(store.recordOf(['new']).good, expected);
  });
