// The name of a test file says when it runs. `npm test` runs the quick tier, and the suites run the long tier.
//
//   NAME.test.ts           quick tier
//   NAME.long.test.ts      long tier
//   NAME.systemd.test.ts   long tier; boots systemd, so these files run first, and only two at a time
//   NAME.alone.test.ts     long tier; saturates the machine and expects no election, so no other file runs beside it

export const kindOf = (file) => /\.(long|systemd|alone)\.test\.[jt]sx?$/.exec(file)?.[1] ?? 'quick';

export const tierOf = (file) => (kindOf(file) === 'quick' ? 'quick' : 'long');
