export const clusterName = 'simulated';
export const clusterId = 'simulated-cluster';
