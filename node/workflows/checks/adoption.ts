/** Checks that run before routers discard their model and follow this cluster. */

import { firstNames, formatCount, listed, plural } from '../../../messaging/util/words.js';
import { baselineCheck, type Check, fail, ok, warn } from './check.js';

const namedMax = 3;

export const adoptionUnderstood = baselineCheck('adoption-understood', 'all members support it; the journal is kept');

export const whatRoutersLose: Check = {
  name: 'what-routers-lose',
  remedy:
    'To keep those entities, start their controllers again, or first replace the whole model of this cluster with their backup: `quorate restore FILE`. Without a backup, first copy model.json from the data directory of a router, and run `quorate apply -f model.json --overwrite --stages none --no-wait`.',
  answer: ({ adoption }) => {
    const routers = adoption?.routers ?? [];
    const givenUp = adoption?.diverged && `${adoption.diverged}. The alarm ends, and kept files stay on the routers`;
    if (routers.length === 0 && givenUp)
      return warn(
        `${givenUp}. All routers load the model again, and those that still run lost data go to this cluster's configs at once`,
        'First copy those files: `quorate apply -f FILE --overwrite` brings their changes back, and `quorate diff -f FILE` shows what differs. An offline router with the scope `own` may hold further changes. When it returns, it loads the configs of this cluster, and raises the alarm again.',
      );
    if (routers.length === 0)
      return fail(
        'no connected router has another model',
        'Start the routers, and try again when `quorate status` lists them.',
      );
    const ids = firstNames(
      routers.map(({ id }) => id),
      namedMax,
    );
    const others = [...new Set(routers.flatMap(({ otherClusterId }) => otherClusterId ?? []))];
    const replaced =
      others.length === 0
        ? ''
        : `. If their own controllers (cluster id ${listed(others)}) return, those stand aside for good once they hear this cluster. Until then they accept writes, so keep them stopped`;
    if (!givenUp && !replaced && routers.every(({ entities }) => entities === 0))
      return ok(`nothing is lost: the model of ${listed(ids)} is empty`);
    const counts = routers.flatMap(({ entities }) => entities ?? []);
    const most = counts.reduce((highest, count) => Math.max(highest, count), 0);
    const isExact = counts.length === routers.length && counts.every((count) => count === most);
    const held =
      counts.length === 0 ? 'an unknown number of entities' : `${isExact ? '' : 'at most '}${plural(most, 'entity')}`;
    const unknown = routers.length - counts.length;
    const rest = unknown > 0 && counts.length > 0 ? `; ${plural(unknown, 'other router')} may hold more` : '';
    return warn(
      `${listed(ids)} will replace ${held} with the ${formatCount(adoption?.entities ?? 0)} of this cluster${rest}. Offline routers follow when they return${replaced}${givenUp ? `. Also, ${givenUp}` : ''}`,
    );
  },
};
