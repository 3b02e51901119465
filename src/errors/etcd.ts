// KN6xxx: etcd.
import { defineError } from './problem.ts';

const CHECK_ETCD = 'run "etcdctl endpoint health", and check the network and the etcd3 settings of this member';

export const ETCD_ERRORS = {
  cannotRead: defineError({
    code: 'KN6001',
    message: 'cannot read the cluster state from etcd: {detail}',
    hint: CHECK_ETCD,
  }),
  restored: defineError({
    code: 'KN6002',
    message: 'etcd was restored or replaced: its history differs from the one seen up to revision {revision}',
    hint: 'the agent now uses the new contents; check them with "kornakctl list" and "kornakctl show-config"',
  }),
  invalidKey: defineError({
    code: 'KN6003',
    message: 'invalid value in etcd key {key}: {detail}',
    hint: 'correct /config with "kornakctl edit-config"; for any other key, find out which client wrote it',
  }),
  configWarning: defineError({
    code: 'KN6004',
    message: '/config: {detail}',
    hint: 'review the setting with "kornakctl edit-config"',
  }),
  renewalFailed: defineError({
    code: 'KN6005',
    message: 'could not renew the leader lease in etcd: {detail}',
    hint: CHECK_ETCD,
  }),
  leaderKeyUnverified: defineError({
    code: 'KN6006',
    message: 'could not verify the leader key in etcd: {detail}',
    hint: CHECK_ETCD,
  }),
  memberLeaseExpired: defineError({
    code: 'KN6007',
    message: 'the member lease expired in etcd; requesting a new one',
    hint: 'this is expected after an outage longer than ttl; if it repeats, check the latency of etcd',
  }),
} as const;
