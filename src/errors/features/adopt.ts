// KN24xx: adoption of a running server by kornakctl setup.
import { defineError } from '../problem.ts';

export const ADOPT_ERRORS = {
  noServer: defineError({
    code: 'KN2401',
    message: 'no PostgreSQL server is running {place}',
    hint: 'start it, and run the command again; in a paused cluster, use pg_ctl',
  }),
  severalServers: defineError({
    code: 'KN2402',
    message: '{host} runs PostgreSQL servers on the ports {ports}',
    hint: 'choose one with --port',
  }),
  cannotQuery: defineError({
    code: 'KN2403',
    message: 'cannot query PostgreSQL on {host} as postgres: {detail}',
    hint: 'if the login was refused, put "local all postgres peer" first in its pg_hba.conf and reload it, or put the password into CLUSTER.secrets/superuser.password',
  }),
  unsupported: defineError({
    code: 'KN2404',
    message: 'cannot adopt the server on {host}: {reason}',
    hint: '{remedy}; then run the command again',
  }),
  otherSystem: defineError({
    code: 'KN2405',
    message: 'no node has the system identifier {systemId} in {path}',
    hint: 'check nodes and postgresql.data_dir, and that the volume is mounted; an adoption never creates a database',
  }),
  wrongPassword: defineError({
    code: 'KN2406',
    message: '{account} has a password, and {path} is missing or has another',
    hint: 'put the current password into that file; setup does not change it, because clients may use it',
  }),
  unfitNode: defineError({
    code: 'KN2407',
    message: '{host} cannot be a replica of {primary}: {reason}',
    hint: '{remedy}; then run the command again',
  }),
  otherCertificate: defineError({
    code: 'KN2408',
    message: 'clients that verify the certificate {path} on {host} would reject the one from setup',
    hint: 'replace ca.crt and ca.key in {dir} with your CA; or make the clients also trust that ca.crt, and set adopt.replace_certificate to true',
  }),
  etcdOccupied: defineError({
    code: 'KN2409',
    message: 'etcd already holds a cluster named {cluster}; PostgreSQL on {host} was not changed',
    hint: 'if that cluster no longer exists, run "kornakctl remove {cluster}" on that host; otherwise name another etcd in etcd.existing, or set adopt.member.namespace',
  }),
  unfinished: defineError({
    code: 'KN2410',
    message: 'the adoption has not finished, and {reason}',
    hint: 'finish it with "kornakctl setup apply" over SSH, with the version and the cluster file that began it',
  }),
  invalidOption: defineError({
    code: 'KN2411',
    message: '{option} {reason}',
    hint: 'for example: kornakctl setup init --from admin@10.0.0.11 --name shop --node pg2=10.0.0.12 --node pg3=10.0.0.13',
  }),
};
