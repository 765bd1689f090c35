/** Lists every small state of a cluster that has a leader, and says what a workflow or a repair makes of it. */
import type { WorkflowStep } from '../../../messaging/rules/health/advise/workflow-step.js';

const faults = ['dead', 'wiped', 'full', 'older', 'cut off', 'foreign', 'left behind', 'lost files'] as const;
export type Fault = (typeof faults)[number];

export interface Controller {
  readonly id: string;
  readonly role: 'voter' | 'learner' | 'spare';
  readonly fault?: Fault | undefined;
}

export interface State {
  /** The first one leads. */
  readonly controllers: readonly Controller[];
  /** A running operation stands before its first effect. A failed one was undone, and has used up the id of its spare. A stuck one is a join whose learner has died. */
  readonly operation?: { readonly step: WorkflowStep; readonly state: 'running' | 'failed' | 'stuck' } | undefined;
}

const faultsMax = 2;
/** Only a member can be wiped or lose its files, and a controller that a recovery has left behind is none. */
const mayHave = ({ id, role }: Controller, fault: Fault): boolean =>
  id === 'v1'
    ? fault === 'full' || fault === 'older'
    : !(role === 'spare' ? ['wiped', 'lost files'] : ['left behind']).includes(fault);

export const withRole = ({ controllers }: State, role: Controller['role']) =>
  controllers.filter((each) => each.role === role);
export const isReached = ({ fault }: Controller): boolean =>
  fault === undefined || fault === 'full' || fault === 'older';

function hasLeader(state: State): boolean {
  const voters = withRole(state, 'voter');
  return 2 * voters.filter(isReached).length > voters.length;
}

function faulted(controllers: readonly Controller[], count: number): readonly (readonly Controller[])[] {
  const [first, ...others] = controllers;
  if (first === undefined || count === 0) return [controllers];
  const own = faults.filter((fault) => mayHave(first, fault));
  return [
    ...faulted(others, count).map((rest) => [first, ...rest]),
    ...own.flatMap((fault) => faulted(others, count - 1).map((rest) => [{ ...first, fault }, ...rest])),
  ];
}

/** The one operation of a state replaces its first dead member, or else joins its first spare. */
function operationsOf(controllers: readonly Controller[]): readonly State['operation'][] {
  const spare = controllers.find(({ role, fault }) => role === 'spare' && fault === undefined)?.id;
  const node = controllers.find(({ role, fault }) => role !== 'spare' && fault === 'dead')?.id;
  const stuck = controllers.flatMap(({ id, role, fault }) =>
    role === 'learner' && fault === 'dead' ? ({ step: { kind: 'join', node: id }, state: 'stuck' } as const) : [],
  );
  if (spare === undefined || controllers.filter(({ fault }) => fault).length === faultsMax)
    return [undefined, ...stuck];
  const step: WorkflowStep = node === undefined ? { kind: 'join', node: spare } : { kind: 'replace', node, spare };
  return [undefined, { step, state: 'running' }, { step, state: 'failed' }, ...stuck];
}

export const titleOf = ({ controllers, operation }: State): string =>
  `${controllers.map(({ id, role, fault }) => `${id}${id[0] === role[0] ? '' : ` as ${role}`}${fault ? ` ${fault}` : ''}`).join(', ')}${operation ? `; ${operation.state}: ${Object.values(operation.step).join(' ')}` : ''}`;

/** States that differ only in the names of their followers are merged. The order of the spares matters to the plan. */
export function allStates(): readonly State[] {
  const states = new Map<string, State>();
  const named = (role: Controller['role'], length: number) =>
    Array.from({ length }, (_, at): Controller => ({ id: `${role[0]}${at + 1}`, role }));
  for (const voters of [1, 2, 3, 4, 5])
    for (const [learners, spares] of [0, 1].flatMap((count) => [0, 1, 2].map((each) => [count, each] as const)))
      for (const controllers of faulted(
        [...named('voter', voters), ...named('learner', learners), ...named('spare', spares)],
        faultsMax,
      ))
        for (const operation of operationsOf(controllers)) {
          const kinds = controllers.map(
            ({ id, role, fault }) => `${id === 'v1' || role === 'spare' ? id : role} ${fault}`,
          );
          const key = `${kinds.toSorted((a, b) => a.localeCompare(b))} ${operation?.state}`;
          if (!states.has(key) && hasLeader({ controllers })) states.set(key, { controllers, operation });
        }
  return [...states.values()];
}

export function afterStep({ controllers, operation }: State, step: WorkflowStep): State {
  const role = controllers.find(({ id }) => id === step.node)?.role ?? 'voter';
  const next = controllers.flatMap((each): Controller | [] => {
    if (step.kind === 'replace' && each.id === step.spare) return { ...each, role };
    if (each.id !== step.node) return each;
    return step.kind === 'join' || step.kind === 'promote' ? { ...each, role: 'voter' } : [];
  });
  return { controllers: next, operation: operation?.state === 'failed' ? operation : undefined };
}

export const runningStepOf = ({ operation }: State): WorkflowStep | undefined =>
  operation?.state === 'failed' ? undefined : operation?.step;

export const cured = (state: State, id: string): State => ({
  ...state,
  controllers: state.controllers.map((each) => (each.id === id ? { ...each, fault: undefined } : each)),
});
