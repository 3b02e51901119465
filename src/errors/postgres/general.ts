// KN50xx: programs, connections and other failures that any job can meet.
import { defineError } from '../problem.ts';

export const GENERAL_ERRORS = {
  internal: defineError({
    code: 'KN5001',
    message: 'internal error while managing PostgreSQL: {detail}',
    hint: "report this as a bug, with the agent's log",
  }),
  cancelled: defineError({
    code: 'KN5002',
    message: 'cancelled',
    hint: "no action is needed; the agent's log shows why the job was cancelled",
  }),
  sqlFailed: defineError({
    code: 'KN5003',
    message: 'a request to PostgreSQL failed: {detail}',
    hint: 'look for the cause in the PostgreSQL log, and check the connection to that server',
  }),
  systemCallFailed: defineError({
    code: 'KN5004',
    message: 'a system call failed: {detail}',
    hint: 'check the free space, and the owner and permissions of the path',
  }),
  fileSystemUnresponsive: defineError({
    code: 'KN5005',
    message: 'the file system is not responding',
    hint: 'check the volumes of the data directory and the state directory',
  }),
  notInstalled: defineError({
    code: 'KN5006',
    message: 'no PostgreSQL server was found',
    hint: 'install it (Debian, Ubuntu: "apt-get install postgresql") or set postgresql.bin_dir',
  }),
  programsMissing: defineError({
    code: 'KN5007',
    message: '{dir} lacks {programs}',
    hint: 'correct postgresql.bin_dir, or install the packages (Debian, Ubuntu: {packages})',
  }),
  versionUnknown: defineError({
    code: 'KN5008',
    message: '{dir}/postgres does not report a PostgreSQL version',
    hint: 'check postgresql.bin_dir and postgresql.bin_name',
  }),
  controlFileUnreadable: defineError({
    code: 'KN5009',
    message: 'cannot read pg_control: {detail}',
    hint: 'check that the programs in postgresql.bin_dir have the same major version as the data directory',
  }),
  superuserRefused: defineError({
    code: 'KN5010',
    message: 'PostgreSQL is running but refuses user "{user}" at {address}: {detail}',
    hint: 'correct postgresql.authentication.superuser or pg_hba',
  }),
  wrongPassword: defineError({
    code: 'KN5011',
    message: 'the upstream refused the password: {detail}',
    hint: 'set the password of "{user}" in postgresql.authentication.{section} to the one that the cluster uses',
  }),
  noHbaEntry: defineError({
    code: 'KN5012',
    message: 'pg_hba.conf on the upstream does not allow the connection: {detail}',
    hint: 'add a line for "{user}" and this host to postgresql.pg_hba on that member',
  }),
  roleMissing: defineError({
    code: 'KN5013',
    message: 'the role is missing or lacks privileges on the upstream: {detail}',
    hint: 'on the primary, run "SET synchronous_commit = local", and in that session create the role that postgresql.authentication.{section} names and grant its privileges',
  }),
  upstreamSlotMissing: defineError({
    code: 'KN5014',
    message: 'the replication slot is missing on the upstream: {detail}',
    hint: 'check max_replication_slots on the upstream; its agent creates the slot',
  }),
  trialFailed: defineError({
    code: 'KN5015',
    message: 'could not test the settings: {detail}',
    hint: 'check that the postgres program in postgresql.bin_dir runs on this host',
  }),
  copyFailed: defineError({
    code: 'KN5016',
    message: 'could not copy files: {detail}',
    hint: 'check the free space and the permissions of the data directory and the state directory',
  }),
  majorUnknown: defineError({
    code: 'KN5017',
    message: 'PostgreSQL {major} is not supported by this version of Kornak, which treats it like PostgreSQL {nearest}',
    hint: 'install a version of Kornak that supports it; until then, test failover, backups and restores yourself',
  }),
} as const;
