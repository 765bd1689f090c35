/**
 * The table of all metrics. Each has a description for Prometheus and docs/reference/metrics.md, and a function that reads its
 * value. Names follow the Prometheus conventions (base units last, `_total` on counters). A metric that currently has
 * no value is omitted.
 */

import { processMetrics, storageMetrics } from './machine-metrics.js';
import type { Metric, MetricTable } from './metric.js';
import { controllerMetrics, latencyMetrics, raftMetrics, replicationMetrics } from './raft-metrics.js';
import { messageMetrics, queueMetrics, routerMetrics } from './traffic-metrics.js';

const tables: Readonly<Record<string, MetricTable>> = {
  Controller: controllerMetrics,
  Raft: raftMetrics,
  Replication: replicationMetrics,
  Latency: latencyMetrics,
  Messages: messageMetrics,
  Queues: queueMetrics,
  'Routers and events': routerMetrics,
  'Storage and backups': storageMetrics,
  Process: processMetrics,
};

export const metrics: readonly Metric[] = Object.entries(tables).flatMap(([group, table]) =>
  Object.entries(table).map(([name, metric]) => ({ ...metric, name, group })),
);
