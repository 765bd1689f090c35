/**
 * The table of all metrics. Each has a description for Prometheus and docs/reference/metrics.md, and a function that reads its
 * value. Names follow the Prometheus conventions (base units last, `_total` on counters). A metric that currently has
 * no value is omitted.
 */

import { processMetrics, storageMetrics } from './machine-metrics.js';
import type { Metric } from './metric.js';
import { natsMetrics } from './nats-metrics.js';
import { controllerMetrics, latencyMetrics, raftMetrics, replicationMetrics } from './raft-metrics.js';
import { messageMetrics, queueMetrics, routerMetrics } from './traffic-metrics.js';

export const metrics: readonly Metric[] = [
  ...controllerMetrics,
  ...raftMetrics,
  ...replicationMetrics,
  ...latencyMetrics,
  ...natsMetrics,
  ...messageMetrics,
  ...queueMetrics,
  ...routerMetrics,
  ...storageMetrics,
  ...processMetrics,
];
