/** The promises of a rollout, for every fleet of up to three routers. */
import test from 'ava';
import { keepsPromises, settings } from '../../../../../system/rollouts/enumeration.js';

for (const [stages, tolerate] of settings) test(keepsPromises, [1, 2, 3], stages, tolerate);
