/** The promises of a rollout, for every fleet of four routers, with a sample of the settings. */
import test from 'ava';
import { sampleOf } from '../../support/sample.js';
import { keepsPromises, settings } from './enumeration.js';

const sample = sampleOf(settings, 1);
for (const setting of settings) (sample.includes(setting) ? test : test.skip)(keepsPromises, [4], ...setting);
