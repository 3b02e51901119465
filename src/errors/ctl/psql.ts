// kornakctl psql.
import { defineError } from '../problem.ts';

export const PSQL_ERRORS = {
  needsMemberFile: defineError({
    code: 'KN2050',
    message: "psql needs a member's file, which has the superuser's login",
    hint: 'run it as root on a database node, or name the cluster file with -c',
  }),
  cannotRunPsql: defineError({
    code: 'KN2051',
    message: 'cannot start psql: {detail}',
    hint: "install PostgreSQL's client programs, and run the command as the account that runs PostgreSQL",
  }),
  noServer: defineError({
    code: 'KN2052',
    message: 'cluster {cluster} has no {wanted} to connect to',
    hint: 'choose a member of "kornakctl list" with --member',
  }),
  withoutEtcd: defineError({
    code: 'KN2053',
    message: 'cannot look up the server: {detail}',
    hint: 'a node reaches its own server without etcd: run "kornakctl psql -m {member}" on {member}, or with a cluster file and "--on {member}"',
  }),
  noCopy: defineError({
    code: 'KN2054',
    message: 'no copy is open for inspection on {member}',
    hint: 'open one with "kornakctl restore --inspect --to-time TIME"',
  }),
  copyElsewhere: defineError({
    code: 'KN2055',
    message: 'the inspected copy is on {member}, and can be reached only there',
    hint: 'run the command on {member}, or with a cluster file and "--on {member}"',
  }),
} as const;
