/** What a workflow will do, in one or two sentences. */
import type { OperationParameters } from '../../messaging/wire/schemas/operations.js';

export function effectOf({
  parameters,
  confirmation: target,
}: {
  readonly parameters: OperationParameters;
  readonly confirmation: string;
}): string {
  switch (parameters.workflow) {
    case 'join':
      return `${target} gets a copy of the model, and becomes a ${parameters.role}.`;
    case 'remove':
      return `${target} leaves the cluster. To join again, it must be reset.`;
    case 'replace':
      return `${parameters.with} catches up and becomes a ${parameters.role}; ${target} leaves the cluster.`;
    case 'promote':
      return `${target} becomes a voter, and counts towards the quorum.`;
    case 'demote':
      return `${target} becomes a learner: it keeps the model, but does not vote.`;
    case 'transfer':
      return `${target} becomes the leader. Writes pause for a moment.`;
    case 'upgrade':
      return `The cluster waits while you restart ${target} with the new version.`;
    case 'restore':
      return 'The snapshot replaces the model on all controllers and routers.';
    case 'migrate':
      return `${target} becomes the only voter of a cluster, which others can then join. The model is kept, and writes pause for a moment.`;
    case 'rollback':
      return `${target} keeps the model and serves alone. If it fails, writes stop.`;
    case 'recover':
      return `${parameters.node} becomes the only member, and accepts writes again.`;
    case 'new-cluster':
      return `${parameters.node} begins a new cluster with the model of the snapshot.`;
    case 'adopt':
      return "Routers give up their own model, and load this cluster's.";
    case 'revoke-key':
      return `NATS refuses the key of ${target} from now on.`;
    case 'rotate-key':
      return `${target} gets a new key, and its old one is revoked.`;
  }
}
