/** The type of a metric, and helpers with which the tables in this folder read its value. */
import type { Histogram } from '../../member/histogram.js';
import type { ControllerFacts, Facts } from './facts.js';

export interface Sample {
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

interface Described {
  /** Description for HELP and the docs: one sentence, without a full stop. */
  readonly help: string;
}

interface ValueMetric extends Described {
  readonly type: 'gauge' | 'counter';
  /** Labels besides `cluster` and `node`, which every sample has. */
  readonly labels?: readonly string[];
  readonly read: (facts: Facts) => number | null | readonly Sample[];
}

interface HistogramMetric extends Described {
  readonly type: 'histogram';
  readonly read: (facts: Facts) => Histogram | null;
}

/** Metrics by their names. */
export type MetricTable = Readonly<Record<string, ValueMetric | HistogramMetric>>;

export type Metric = MetricTable[string] & { readonly name: string; readonly group: string };

// ----------------------------------------------------------------------------------- helpers for the tables of metrics

function valueMetric(type: ValueMetric['type']) {
  return (help: string, read: ValueMetric['read'], labels?: readonly string[]): ValueMetric => ({
    type,
    help,
    read,
    labels,
  });
}

export const gauge = valueMetric('gauge');
export const counter = valueMetric('counter');
export const histogram = (help: string, read: HistogramMetric['read']): HistogramMetric => ({
  type: 'histogram',
  help,
  read,
});

export type Read<T> = (controller: ControllerFacts) => T;
export type Raft = NonNullable<ControllerFacts['status']['raft']>;

export const of =
  <T>(read: Read<T | null>) =>
  ({ controller }: Facts): T | null =>
    controller === null ? null : read(controller);

export const ofRaft = (read: (raft: Raft) => number | null | readonly Sample[]) =>
  of(({ status }) => (status.raft === null ? null : read(status.raft)));

/** Reads a counter from the controller's status. It counts since the member started. */
export const counted = (name: string) => of(({ status }) => status.counters[name] ?? null);

export const one = (isSo: boolean): number => (isSo ? 1 : 0);

/** Returns one sample for each value, with 1 if `holds` is true and 0 otherwise, so that no series disappears. */
export const eachOf = (label: string, all: readonly string[], holds: (value: string) => boolean): readonly Sample[] =>
  all.map((value) => ({ labels: { [label]: value }, value: one(holds(value)) }));

export const byLabel = (label: string, values: Readonly<Record<string, number>>): readonly Sample[] =>
  Object.entries(values).map(([name, value]) => ({ labels: { [label]: name }, value }));

/** Returns one sample for each follower. Only the leader has these samples. */
export const ofFollowers = (value: (follower: Raft['progress'][number]) => number | null) =>
  of(({ status }) =>
    (status.raft?.progress ?? [])
      .filter(({ id }) => id !== status.node)
      .flatMap((follower): Sample[] => {
        const read = value(follower);
        return read === null ? [] : [{ labels: { follower: follower.id }, value: read }];
      }),
  );

export function mapped<Value>(
  values: Readonly<Record<string, Value>>,
  by: (value: Value) => number,
): Readonly<Record<string, number>> {
  return Object.fromEntries(Object.entries(values).map(([name, value]) => [name, by(value)]));
}
