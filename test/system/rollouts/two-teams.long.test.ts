/** The promises of two rollouts with windows, for every fleet of up to two routers, and a sample of those with three. */
import test from 'ava';
import { teamsKeepPromises } from './team-enumeration.js';

for (const size of [1, 2, 3]) test(teamsKeepPromises, size, '1');
test(teamsKeepPromises, 3, '1,2');
