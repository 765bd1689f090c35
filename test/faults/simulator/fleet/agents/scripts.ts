/** Fixed plans for situations in which a rollout once harmed a fleet. */
import { type AgentPlan, everyRouter, type Round } from './plan.js';

const planOf = (round: Round): AgentPlan => ({ stages: '1,50%,100%', rounds: [round] });

/** One agent is stopped in the last stage, and so misses the undo. */
const switchOff = {
  during: [
    { kind: 'old backend is switched off', moved: 6 },
    { kind: 'stopped', routers: [6] },
  ],
  runs: 1,
} as const;

export const agentScripts: Readonly<Record<string, AgentPlan>> = {
  'a bad change while all routers are offline': planOf({
    before: [{ kind: 'offline', routers: everyRouter }, { kind: 'leader changes' }],
    delaySeconds: 30,
    change: { shared: 'broken' },
    runs: 1,
  }),
  'a prune while the agents restart': planOf({
    before: [{ kind: 'stopped', routers: everyRouter }],
    delaySeconds: 6,
    change: { pruned: everyRouter },
    runs: 1,
  }),
  'a fix that fails on one sick router': planOf({
    before: [{ kind: 'backend dies' }, { kind: 'sick', routers: [3] }],
    delaySeconds: 10,
    change: { shared: 'good' },
    runs: 1,
  }),
  'a harmless change while another program is down everywhere': {
    ...planOf({
      before: [{ kind: 'exporter is down', routers: everyRouter }],
      change: { shared: 'good' },
      runs: 1,
    }),
    hasExporter: true,
  },
  'bad site configs where another program is down, under a new leader': {
    ...planOf({
      before: [{ kind: 'exporter is down', routers: [5, 6] }],
      change: { shared: 'good', sites: { quality: 'wedging', routers: [6] } },
      during: [{ kind: 'leader changes' }],
      runs: 1,
    }),
    hasExporter: true,
  },
  'a pipeline that repeats a bad change': planOf({ change: { shared: 'wedging' }, runs: 4 }),
  'bad site configs behind a good shared one': planOf({
    change: { shared: 'good', sites: { quality: 'broken', routers: [4, 5, 6] } },
    runs: 1,
  }),
  'bad first configs over hand-written files': {
    ...planOf({ change: { shared: 'broken', sites: { quality: 'good', routers: everyRouter } }, runs: 1 }),
    isTakeover: true,
  },
  'a fatal first config on sick routers': {
    ...planOf({
      before: [{ kind: 'sick', routers: everyRouter }],
      change: { shared: 'good', sites: { quality: 'fatal', routers: everyRouter } },
      runs: 1,
    }),
    isTakeover: true,
  },
  'fatal site configs behind a fix of the shared one': planOf({
    before: [{ kind: 'backend dies' }],
    delaySeconds: 30,
    change: { shared: 'good', sites: { quality: 'fatal', routers: [2, 3, 4] } },
    runs: 1,
  }),
  'a first config that one router keeps, and that breaks the others': {
    ...planOf({
      before: [{ kind: 'backend dies' }],
      delaySeconds: 30,
      change: { shared: 'disturbing', sites: { quality: 'good', routers: everyRouter } },
      runs: 1,
    }),
    stages: '1,100%',
    dependents: [1, 2, 3, 4, 6],
    isTakeover: true,
  },
  'a canary that breaks all the others': {
    ...planOf({ change: { shared: 'disturbing' }, runs: 2 }),
    dependents: [2, 3, 4, 5, 6],
  },
  'a site config that breaks a router outside the rollout': {
    ...planOf({ change: { sites: { quality: 'disturbing', routers: [1, 2, 3] } }, runs: 1 }),
    dependents: [5, 6],
  },
  'a good change beside standing rejections': planOf({
    before: [{ kind: 'rejecting', routers: [1, 4] }],
    delaySeconds: 10,
    change: { shared: 'good' },
    runs: 1,
  }),
  'an undo to a backend that was switched off': planOf({
    ...switchOff,
    change: { shared: 'good', movesBackend: true },
  }),
  'an undo to hand-written files whose backend was switched off': {
    ...planOf({
      ...switchOff,
      change: { shared: 'good', movesBackend: true, sites: { quality: 'good', routers: everyRouter } },
    }),
    isTakeover: true,
  },
};
