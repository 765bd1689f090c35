// One round of `npm run test:watch`: builds what has changed, and runs the tests. Node starts it again after each change.
import { build, isBuilt } from './lib/build.mjs';

if (!isBuilt()) build();
await import('./test.mjs');
