/** Who may be given a reference to stored files. */
import test from 'ava';
import { plainReaderRefusal } from '../../../../../messaging/rules/model/plain-readers.js';
import { storeTree } from '../../../../support/trees.js';
import { entity } from '../../../../system/rollouts/plan-fixtures.js';

const [one, two] = [storeTree({ a: 'one' }), storeTree({ a: 'two' })];
const web = (files: unknown, next?: unknown) => entity('config', 'web', { data: { files }, ...(next ? { next } : {}) });
const user = (id: string, kind = 'router') => entity(kind, id, { configs: ['web'] });
const idle = entity('router', 'old', {});

for (const [title, before, after, isRefused] of [
  ['a folder for a router that can fetch', [web(''), user('new'), idle], [web(one), user('new'), idle], false],
  ['a folder for an older router', [web(''), user('old')], [web(one), user('old')], true],
  ['a staged folder for an older router', [web(''), user('old')], [web('', { data: one }), user('old')], true],
  ['a config with a folder for an older router', [web(one), idle], [web(one), user('old')], true],
  ['a config with a folder for a service', [web(one)], [web(one), user('new', 'service')], true],
  ['another folder for a router that has gone back', [web(one), user('old')], [web(two), user('old')], true],
  ['any other write beside such a router', [web(one), user('old')], [web(one), user('old'), user('new')], false],
  ['plain data for such a router', [web(one), user('old')], [web({ a: 'one' }), user('old')], false],
] as const)
  test(`${title} ${isRefused ? 'is refused' : 'passes'}`, (t) => {
    const refusal = plainReaderRefusal(before, after, (id) => id === 'old');
    t.is(refusal?.code, isRefused ? 'unsupported-version' : undefined);
  });
