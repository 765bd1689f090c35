/** Says what needs a canary of its own. The planner, the policy and the leader's evidence all use this rule. Pure. */
import type { NewData } from '../rollout/targets.js';

type Config = Pick<NewData, 'config' | 'type'>;

/**
 * Returns a function that names what a router tries with new data of a config: that config, and all of its sort. One
 * template or one mistake often changes the configs of all sites, and a shared config says nothing about them.
 * @param routers all routers that the rollout changes
 */
export function subjectsAmong(routers: readonly { readonly configs: readonly Config[] }[]) {
  const users = Map.groupBy(
    routers.flatMap(({ configs }) => configs),
    ({ config }) => config,
  );
  return ({ config, type }: Config) => {
    const isSite = users.get(config)?.length === 1;
    return {
      isSite,
      config: `the config ${config}`,
      sort: `the change of the ${isSite ? 'site' : 'shared'} configs of the type ${type}`,
    };
  };
}

export interface Recipient {
  readonly id: string;
  readonly isOnline: boolean;
  readonly configs: readonly (NewData & { readonly isHandled: boolean })[];
  /** Further subjects that the router would test: the removal of configs, and delivered rules, which only the planner knows. */
  readonly others?: readonly string[] | undefined;
}

export interface Untried {
  /** The index of the stage. */
  readonly at: number;
  readonly subject: string;
  readonly isSite: boolean;
  readonly routers: readonly { readonly id: string; readonly isOnline: boolean; readonly isHandled: boolean }[];
}

/**
 * Finds what goes to more than `limit` routers although no earlier stage has tried it. An offline router tries nothing,
 * and one without a handler tries nothing for those that have one.
 * @param openStage the stage, counted from 1, in which the leader finds a canary for everything
 */
export function untriedIn(
  stages: readonly (readonly Recipient[])[],
  limit: number,
  openStage = Infinity,
): readonly Untried[] {
  const subjectsOf = subjectsAmong(stages.flat());
  const uses = stages.flatMap((stage, at) =>
    stage.flatMap(({ id, isOnline, configs, others = [] }) => [
      ...others.map((subject) => ({ at, id, isOnline, isSite: true, isHandled: true, subject, data: '' })),
      ...configs.flatMap((each) => {
        const { config, sort, isSite } = subjectsOf(each);
        const use = { at, id, isOnline, isSite, isHandled: each.isHandled };
        return [
          { ...use, subject: config, data: each.to },
          { ...use, subject: sort, data: '' },
        ];
      }),
    ]),
  );
  const groups = [...Map.groupBy(uses, ({ subject }) => subject).values()].flatMap((all) => [
    ...Map.groupBy(all, ({ data }) => data).values(),
  ]);
  return groups.flatMap((all) => {
    const early = [all, all.filter(({ isHandled }) => isHandled)].map((users) => {
      const triedAt = Math.min(users.find(({ isOnline }) => isOnline)?.at ?? Infinity, openStage - 1);
      return users.filter(({ at }) => at <= triedAt);
    });
    const routers = early.find((users) => users.length > limit) ?? [];
    return routers.slice(-1).map(({ at, subject, isSite }) => ({ at, subject, isSite, routers }));
  });
}
