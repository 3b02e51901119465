// KN53xx: cloning, rewinding and copying logical slots.
import { defineError } from '../problem.ts';

export const REPLICA_ERRORS = {
  basebackupFailed: defineError({
    code: 'KN5301',
    message: 'could not clone: {detail}',
    hint: 'check the connection to the source, the free space, and the options in postgresql.basebackup',
  }),
  replicaMethodFailed: defineError({
    code: 'KN5302',
    message: 'could not clone: {detail}',
    hint: 'check postgresql.{method}.command',
  }),
  allMethodsFailed: defineError({
    code: 'KN5303',
    message: 'every replica creation method failed: {detail}',
    hint: 'fix at least one of the methods in create_replica_methods',
  }),
  noMethodWithoutLeader: defineError({
    code: 'KN5304',
    message: 'could not clone: the cluster has no leader, and no method in create_replica_methods has no_leader set',
    hint: 'start a member that has data, or configure a no_leader method',
  }),
  methodUndefined: defineError({
    code: 'KN5305',
    message: 'standby_cluster.create_replica_methods lists {method}, which is not defined',
    hint: 'define postgresql.{method} in the local configuration file',
  }),
  cloneDirectoryNotEmpty: defineError({
    code: 'KN5306',
    message: 'could not clone: {detail}',
    hint: 'move the contents of {path} elsewhere, hidden files included',
  }),
  rewindDisabled: defineError({
    code: 'KN5307',
    message: 'pg_rewind is disabled on this member',
    hint: 'set postgresql.use_pg_rewind, or run "kornakctl reinit CLUSTER MEMBER"',
  }),
  divergenceNotRecorded: defineError({
    code: 'KN5308',
    message: 'cannot run pg_rewind: divergence {id} is not recorded',
    hint: 'check that the state directory is writable and is not cleaned by another program',
  }),
  rewindFailed: defineError({
    code: 'KN5309',
    message: 'could not rewind: {detail}',
    hint: 'fix the cause shown in the output, or run "kornakctl reinit CLUSTER MEMBER"',
  }),
  checksumsDiffer: defineError({
    code: 'KN5330',
    message:
      '{member} has data checksums and this member has none, so pg_rewind would make the local tables unreadable',
    hint: 'the member is cloned instead; if remove_data_directory_on_diverged_timelines is false, run "kornakctl reinit CLUSTER MEMBER"',
  }),
  rewindSourceUnreachable: defineError({
    code: 'KN5310',
    message: 'could not reach the source of the rewind: {detail}',
    hint: 'check the network and the source server; the agent retries',
  }),
  noRewindSource: defineError({
    code: 'KN5311',
    message: 'no remote server can be the source of pg_rewind: {detail}',
    hint: 'point standby_cluster.host at a primary, and run CHECKPOINT there after a promotion',
  }),
  sourceNotCheckpointed: defineError({
    code: 'KN5312',
    message: 'its last checkpoint is on an earlier timeline',
    hint: 'run CHECKPOINT on the remote primary',
  }),
  sourceIsStandby: defineError({
    code: 'KN5313',
    message: 'it is a standby',
    hint: 'point standby_cluster.host at the remote primary',
  }),
  historyUnavailable: defineError({
    code: 'KN5314',
    message: 'could not read the timeline history of {member}: {detail}',
    hint: 'check the network and postgresql.authentication.replication',
  }),
  foreignUpstream: defineError({
    code: 'KN5315',
    message: '{member} belongs to another cluster: its system identifier is {theirs}, and the local one is {ours}',
    hint: 'check scope and postgresql.data_dir on both members',
  }),
  slotSourceNotPrimary: defineError({
    code: 'KN5316',
    message: 'cannot copy logical slots: {member} is no longer the primary',
    hint: 'no action is needed; the agent copies them from the next leader',
  }),
  slotsNotCopied: defineError({
    code: 'KN5317',
    message: 'not all logical slots are ready: {detail}',
    hint: 'fix the cause given for each slot; the agent retries',
  }),
  cloneSourceDamaged: defineError({
    code: 'KN5318',
    message: 'could not clone, because {source} has damaged pages: {detail}',
    hint: 'run "kornakctl doctor", which names the members with a good copy; switch over to one of them, and keep its data',
  }),
} as const;
