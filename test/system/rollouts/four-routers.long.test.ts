/** The promises of a rollout, for every fleet of four routers. */
import test from 'ava';
import { keepsPromises, settings } from './enumeration.js';

for (const [stages, tolerate] of settings) test(keepsPromises, [4], stages, tolerate);
