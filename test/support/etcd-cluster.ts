export { type EtcdCluster, startEtcd } from '../../src/lab/etcd/etcd-cluster.ts';
export type { EtcdMember } from '../../src/lab/etcd/etcd-member.ts';
