/** The leader's alarm about a controller of another cluster with the same name. */
import { remedyAmong } from '../../../../messaging/rules/health/advise/two-clusters.js';
import { shellOption } from '../../../../messaging/util/shell-word.js';
import type { NodeStatus } from '../../../../messaging/wire/schemas/status.js';
import { type ClusterLineage, supersedes } from '../../../storage/lineage.js';
import type { Alarms } from '../../publish/alarms.js';

export function foreignAlarm(
  status: NodeStatus,
  own: ClusterLineage,
  heard: readonly NodeStatus[],
): Parameters<Alarms['raise']>[1] {
  const { node, clusterId } = status;
  const code = 'foreign-cluster';
  if (!supersedes(own, status))
    return {
      code,
      severity: 'error',
      message: `${node} belongs to another cluster of the same name (cluster id ${clusterId}); its messages are ignored`,
      remedy: remedyAmong(heard, own.clusterId, clusterId),
    };
  const replaced = `${node} belongs to a cluster that this one has replaced (cluster id ${clusterId})`;
  if (status.supersededBy === undefined)
    return {
      code,
      severity: 'error',
      message: `${replaced}, and may still acknowledge writes that reach no router`,
      remedy: `Stop ${node} now, because it has not stood aside by itself.`,
    };
  return {
    code,
    severity: 'warning',
    message: `${replaced}, and stands aside`,
    remedy: `Save its model if you need it: \`quorate snapshot save FILE ${shellOption('node', node)}\`. Then stop ${node}.`,
  };
}
