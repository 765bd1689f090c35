/** A schedule of the profile `agents`, as data. Routers are given by their numbers. */
import type { Random } from '../../../../support/random.js';
import { type Flaw, flaws } from './program.js';

export const everyRouter: readonly number[] = [1, 2, 3, 4, 5, 6];

const routerTroubles = ['offline', 'stopped', 'killed', 'restarting', 'sick'] as const;

export type Trouble =
  | { readonly kind: (typeof routerTroubles)[number]; readonly routers: readonly number[] }
  /** The routers get a site config that they reject, and that stays in the files. */
  | { readonly kind: 'rejecting'; readonly routers: readonly number[] }
  /** This is no excuse for the proxy of those routers. */
  | { readonly kind: 'exporter is down'; readonly routers: readonly number[] }
  /** Happens once this many programs use the backend of the change. */
  | { readonly kind: 'old backend is switched off'; readonly moved: number }
  | { readonly kind: 'backend dies' | 'leader changes' };

export type Quality = Flaw | 'good';

/** One commit to the files. At most one of its parts is harmful. */
export interface Change {
  /** A new shared config also names the backend that is alive. */
  readonly shared?: Quality;
  /** If set, that is a new backend, and the old one stays alive for now. */
  readonly movesBackend?: boolean;
  readonly sites?: { readonly quality: Quality; readonly routers: readonly number[] };
  readonly pruned?: readonly number[];
}

export interface Round {
  readonly before?: readonly Trouble[];
  /** The time between those troubles and the change, in which the leader may or may not notice them. */
  readonly delaySeconds?: number;
  readonly change: Change;
  /** How often the pipeline applies the change. */
  readonly runs: number;
  readonly during?: readonly Trouble[];
}

export interface AgentPlan {
  /** An operator keeps asking what the routers run. */
  readonly asks?: boolean;
  /** The stages of the policy. The first one is a count. */
  readonly stages: string;
  readonly metered?: readonly number[];
  /** The routers that depend on all others. */
  readonly dependents?: readonly number[];
  /** If set, the programs begin with hand-written files, and the routers without configs. */
  readonly isTakeover?: boolean;
  /** If set, each router has a second program. */
  readonly hasExporter?: boolean;
  readonly rounds: readonly Round[];
}

export function randomPlan(random: Random): AgentPlan {
  const isTakeover = random.chance(0.2);
  const hasExporter = !isTakeover && random.chance(0.5);
  const withExporterDown = (round: Round): Round => {
    if (!hasExporter || random.chance(0.3)) return round;
    const routers = random.shuffle(everyRouter).slice(0, random.pick([1, 3, 6]));
    return { ...round, before: [{ kind: 'exporter is down', routers }, ...(round.before ?? [])] };
  };
  return {
    stages: random.pick(['1,50%,100%', '1,100%', '2,100%']),
    metered: everyRouter.filter(() => random.chance(0.15)),
    dependents: random
      .shuffle(everyRouter)
      .slice(0, random.pick([1, 2, 5]))
      .sort(),
    isTakeover,
    hasExporter,
    rounds: [randomRound(random, isTakeover), randomRound(random, false)].map(withExporterDown),
  };
}

function randomRound(random: Random, isTakeover: boolean): Round {
  const some = (counts = [1, 1, 2, 3, 5, 6, 6]) => random.shuffle(everyRouter).slice(0, random.pick(counts)).sort();
  const trouble = (): Trouble =>
    random.chance(0.25) ? { kind: 'leader changes' } : { kind: random.pick(routerTroubles), routers: some() };
  const troubles = (counts: readonly number[]) => Array.from({ length: random.pick(counts) }, trouble);
  const sites = (quality: Quality) => ({ quality, routers: isTakeover ? everyRouter : some([1, 3, 4, 5, 6]) });
  // Harm that outlasts its file changes the fleet for the next run, so it is chosen more often.
  const flaw = random.chance(0.4) ? random.pick<Flaw>(['wedging', 'disturbing']) : random.pick(flaws);
  const good: readonly Change[] = [{ shared: 'good' }, { shared: 'good', sites: sites('good') }];
  const changes: readonly Change[] = [
    random.pick(good),
    { shared: flaw },
    { shared: flaw, sites: sites('good') },
    { shared: 'good', sites: sites(flaw) },
    { sites: sites(flaw) },
    { sites: sites(random.pick(['good', flaw])) },
    { pruned: some(), ...(random.chance(0.3) && { shared: 'good' }) },
  ];
  const rejecting: readonly Trouble[] = isTakeover ? [] : [{ kind: 'rejecting', routers: some([1, 1, 2, 5]) }];
  const goodChange = random.pick(good.filter((each) => !isTakeover || each.sites));
  if (random.chance(0.1)) return { before: rejecting, delaySeconds: 10, change: goodChange, runs: 1 };
  if (random.chance(0.15))
    return {
      change: { ...goodChange, movesBackend: true },
      runs: random.between(1, 2),
      during: [{ kind: 'old backend is switched off', moved: random.pick([1, 3, 6, 6]) }, ...troubles([1, 1, 2])],
    };
  const isOutage = random.chance(0.2);
  const outage: readonly Trouble[] = [{ kind: 'backend dies' }, { kind: 'sick', routers: some([0, 1, 2]) }];
  const silence: Trouble = { kind: random.pick(['offline', 'stopped', 'killed']), routers: some([5, 6, 6]) };
  return {
    before: [
      ...(random.chance(0.15) ? rejecting : []),
      ...(isOutage ? outage : []),
      ...(random.chance(0.2) ? [silence] : []),
      ...troubles([0, 0, 1, 1, 2]),
    ],
    delaySeconds: random.pick([0, 6, 20, 30]),
    change: random.pick((isOutage && random.chance(0.7) ? good : changes).filter((each) => !isTakeover || each.sites)),
    runs: random.between(1, 3),
    during: troubles([0, 0, 0, 1, 2]),
  };
}
