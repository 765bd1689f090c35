/** Compares what `routers configs` and `quorate routers` say of each router with what its program runs. */
import { allRunningConfigs } from '../../../../../console/client/read-running.js';
import { dataReader } from '../../../../../messaging/rules/rollout/targets.js';
import { QuorateError } from '../../../../../messaging/wire/errors.js';
import { configIdsOf, typeOfConfig } from '../../../../../messaging/wire/kinds/config.js';
import { isCurrent } from '../../../../../messaging/wire/schemas/running-configs.js';
import type { Fleet } from '../fleet.js';
import type { AgentRouter } from './agent-router.js';
import { type Part, type Program, types } from './program.js';

/** A report takes time, so during a change it proves only that the program has run the data. */
type Runs = (program: Program, version: string) => boolean;

export const runsNow: Runs = ({ running }, version) => running?.parts.some((part) => part.version === version) === true;

/** Undefined also if the model changes during the questions, or no leader answers. */
export async function falseVerdict(
  fleet: Fleet,
  agents: readonly Pick<AgentRouter, 'id' | 'program'>[],
  runs: Runs,
  handled: readonly string[] = types,
): Promise<string | undefined> {
  const answers = await ask(fleet).catch((error: unknown) => {
    if (!(error instanceof QuorateError)) throw error;
  });
  if (answers === undefined) return undefined;
  const { configs, routers, rows, views } = answers;
  for (const { id, program } of agents) {
    const assigned = configIdsOf(routers.find((each) => each.id === id || each.name === id) ?? { spec: {} });
    const view = views.find((each) => each.id === id);
    for (const config of configs.filter((each) => assigned.includes(each.id))) {
      const type = handled.find((each) => each === typeOfConfig(config));
      const { version } = JSON.parse(dataReader(config)(id)) as Part;
      if (type === undefined || runs(program, version)) continue;
      if (rows.some((row) => row.type === type && row.routers.includes(id) && isCurrent(row)))
        return `routers configs calls ${version} current on ${id}`;
      if (view?.online && !view.notCurrent?.some((each) => each.type === type))
        return `routers does not say that ${id} lacks ${version}`;
    }
  }
  return undefined;
}

async function ask({ clients: { api } }: Fleet) {
  const { entities: configs, position } = await api.request('model.list', { kind: 'config' });
  const rows = await allRunningConfigs(api, {});
  const { routers: views } = await api.request('routers.list', { verdicts: true }, { node: 'leader' });
  const { entities: routers, position: later } = await api.request('model.list', { kind: 'router' });
  return later.index === position.index ? { configs, routers, rows, views } : undefined;
}
