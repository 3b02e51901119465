import { defineError } from '../problem.ts';

export const DISK_ERRORS = {
  notReserved: defineError({
    code: 'KN0690',
    message: 'cannot reserve disk space in {path}: {detail}',
    hint: 'check the file system, and that the account of PostgreSQL may write there; Kornak tries again',
  }),
  notReleased: defineError({
    code: 'KN0691',
    message: 'cannot confirm that {member} has released its reserve: {detail}',
    hint: 'run "kornakctl release-reserve" as root on that machine, which needs no agent, or with -c and the cluster file',
  }),
  noReserve: defineError({
    code: 'KN0692',
    message: 'there is no reserve on {members}',
    hint: 'enlarge the disks, or delete logs and old copies, but never files in pg_wal; afterwards, "kornakctl tune" proposes a reserve',
  }),
};
