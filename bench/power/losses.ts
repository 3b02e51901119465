/** As `GET /cluster` names them. */
export type Role = 'leader' | 'sync_standby' | 'replica';

export interface Loss {
  readonly id: string;
  readonly title: string;
  readonly victim: Role;
  /** Kornak moves etcd's leader to the replica, but at most every ten minutes. So the benchmark places it, for both products. */
  readonly etcdLeader: Role;
  /** One more client writes through another machine's proxy, so commits wait from the moment of the fault. */
  readonly hasOtherWrites?: true;
}

export const LOSSES: readonly Loss[] = [
  { id: 'primary', title: 'Primary', victim: 'leader', etcdLeader: 'replica' },
  { id: 'standby', title: 'Synchronous standby', victim: 'sync_standby', etcdLeader: 'replica' },
  {
    id: 'standby-writes',
    title: 'Synchronous standby, other writes continue',
    victim: 'sync_standby',
    etcdLeader: 'replica',
    hasOtherWrites: true,
  },
  { id: 'replica', title: "Other replica, with etcd's leader", victim: 'replica', etcdLeader: 'replica' },
  { id: 'primary-etcd', title: "Primary, with etcd's leader", victim: 'leader', etcdLeader: 'leader' },
];
