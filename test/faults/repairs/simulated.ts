/** Brings whole simulated controllers into a state of the enumeration, so that its statuses can be compared with theirs. */
import { randomUUID } from 'node:crypto';
import type { WorkflowParameters } from '../../../messaging/wire/schemas/operations.js';
import type { NodeStatus } from '../../../messaging/wire/schemas/status.js';
import { Clients } from '../simulator/fleet/clients.js';
import { Machine } from '../simulator/fleet/machine.js';
import { type Site, simulateSite } from '../simulator/fleet/site.js';
import { type Outage, voterIds } from './lost-quorum.js';
import { type State, withRole } from './states.js';

/** Longer than any controller takes to call another one silent. */
const settleMs = 40_000;

class Scene {
  readonly clients: Clients;
  readonly machines = new Map<string, Machine>();
  readonly #site: Site;

  constructor(site: Site) {
    this.#site = site;
    this.clients = new Clients(site);
  }

  start(id: string, settings = {}): Machine {
    const machine = this.machines.get(id) ?? new Machine(this.#site, id);
    this.machines.set(id, machine);
    machine.start({ ...settings, backup: undefined });
    return machine;
  }

  /** The first voter founds the cluster, and leads it. */
  async found([first = '', ...voters]: readonly string[], learners: readonly string[]): Promise<void> {
    this.start(first, { bootstrap: true });
    await this.clients.write();
    for (const node of [...voters, ...learners]) {
      this.start(node);
      await this.#site.time.sleep(3_000);
      await this.run({ workflow: 'join', node, role: voters.includes(node) ? 'voter' : 'learner' });
    }
  }

  async run(parameters: WorkflowParameters): Promise<void> {
    const { api } = this.clients;
    const { id } = await api.request('operation.start', parameters, { requestId: randomUUID() });
    while ((await api.request('operation.get', { id })).finishedAt === null) await this.#site.time.sleep(500);
  }

  async strike(id: string, fault: string | undefined): Promise<void> {
    const machine = this.machines.get(id);
    if (fault === 'dead' || fault === 'wiped') await machine?.kill();
    if (fault === 'lost files' || fault === 'wiped') machine?.erase();
  }

  async statuses(): Promise<readonly NodeStatus[]> {
    await this.#site.time.sleep(settleMs);
    return this.clients.api.collectStatus(1_500);
  }
}

async function play(seed: number, arrange: (scene: Scene) => Promise<void>): Promise<readonly NodeStatus[]> {
  let statuses: readonly NodeStatus[] = [];
  const { violation } = await simulateSite(seed, undefined, (site) => {
    const scene = new Scene(site);
    return {
      async play() {
        await arrange(scene);
        statuses = await scene.statuses();
      },
      close() {
        for (const machine of scene.machines.values()) machine.abandon();
      },
    };
  });
  if (violation !== undefined) throw new Error(`${violation.check}: ${violation.text}`);
  return statuses;
}

/** The simulator has no full disks, other releases or lost routes, and its leader calls a wiped member back at once. */
export const isSimulatedState = ({ controllers, operation }: State): boolean =>
  operation === undefined && controllers.every(({ fault = 'dead' }) => fault === 'dead' || fault === 'lost files');

/** The writes that a voter has missed need a majority of the others. */
export const isSimulatedOutage = ({ voters }: Outage): boolean =>
  !voters.includes('full') && 2 * voters.filter((each) => each === 'behind').length < voters.length;

export function simulateState(state: State, seed: number): Promise<readonly NodeStatus[]> {
  const idsOf = (role: Parameters<typeof withRole>[1]) => withRole(state, role).map(({ id }) => id);
  return play(seed, async (scene) => {
    await scene.found(idsOf('voter'), idsOf('learner'));
    for (const id of idsOf('spare')) scene.start(id);
    for (const { id, fault } of state.controllers) await scene.strike(id, fault);
  });
}

export function simulateOutage(outage: Outage, seed: number): Promise<readonly NodeStatus[]> {
  const voters = voterIds(outage);
  const having = (condition: string) => voters.filter((_, at) => outage.voters[at] === condition);
  return play(seed, async (scene) => {
    // The leader must be among those that fail, or it would hand on its last writes.
    await scene.found(voters.toReversed(), outage.hasRemoved ? ['r1'] : []);
    if (outage.hasRemoved) await scene.run({ workflow: 'remove', node: 'r1' });
    await scene.clients.write();
    await scene.statuses();
    for (const id of having('behind')) await scene.strike(id, 'dead');
    await scene.clients.write();
    await scene.statuses();
    for (const [at, id] of voters.entries()) await scene.strike(id, outage.voters[at]);
    await scene.statuses();
    for (const id of [...having('behind'), ...having('wiped'), ...(outage.hasBlank ? ['s1'] : [])]) scene.start(id);
  });
}
