import { defineError } from '../problem.ts';

export const PROBE_ERRORS = {
  off: defineError({
    code: 'KN0590',
    message: 'the client probe is off on {member}',
    hint: 'run "kornakctl setup apply" if setup made this cluster, and otherwise "kornakctl edit-config --set kornak.probe.enabled=true"',
  }),
  starved: defineError({
    code: 'KN0583',
    message: 'the probe could not read its CA file in time, so it tried no connection',
    hint: 'check the load and the disk of the member that runs the probe',
  }),
  notReady: defineError({
    code: 'KN0591',
    message: 'the probe cannot use its role or its database kornak_probe: {detail}',
    hint: 'run "kornakctl probe --repair"; a standby cluster receives both from its source, where the probe must be on',
  }),
  unreachable: defineError({
    code: 'KN0592',
    message: 'cannot reach {host}: {detail}',
    hint: 'check that host and the firewall, and for a virtual IP also keepalived',
  }),
  balancerFailed: defineError({
    code: 'KN0585',
    message: 'the load balancer does not lead to a working proxy host: {detail}',
    hint: 'check its listeners and health checks, that allowed_clients has its source addresses, and that its own targets may connect to it',
  }),
  tlsFailed: defineError({
    code: 'KN0593',
    message: 'the TLS handshake failed: {detail}',
    hint: 'run "kornakctl tls status"; the certificate must be valid, and name the address that clients use',
  }),
  poolerFailed: defineError({
    code: 'KN0594',
    message: 'PgBouncer does not let clients in: {detail}',
    hint: 'check that PgBouncer runs and is not paused, and read its log; "kornakctl probe --repair" repairs its lookup role',
  }),
  poolerFull: defineError({
    code: 'KN0584',
    message: 'PgBouncer has reached max_client_conn, and refuses new clients',
    hint: 'run "kornakctl routing status", which names its largest group of clients; restart an application that leaks connections, or raise the limit',
  }),
  proxyFailed: defineError({
    code: 'KN0595',
    message: 'HAProxy does not connect clients to the right server: {detail}',
    hint: 'check that HAProxy runs, and run "kornakctl routing status"; on a slow network, raise proxy.connect_timeout',
  }),
  serverFailed: defineError({
    code: 'KN0596',
    message: 'PostgreSQL does not serve clients: {detail}',
    hint: 'run "kornakctl list" and "kornakctl logs"',
  }),
  rejected: defineError({
    code: 'KN0597',
    message: 'PostgreSQL rejects the login: {detail}',
    hint: 'correct postgresql.pg_hba, so that it admits the applications and kornak_probe from that address',
  }),
  readOnly: defineError({
    code: 'KN0598',
    message: 'the primary is read-only, because default_transaction_read_only is on',
    hint: 'remove it from postgresql.parameters, or reset it with ALTER SYSTEM or ALTER ROLE ALL and reload',
  }),
  commitWaits: defineError({
    code: 'KN0599',
    message: 'a commit was not confirmed by a synchronous standby: {detail}',
    hint: 'run "kornakctl list", and start or repair a replica; with kornak.require_standby or synchronous_mode_strict, commits wait until one streams',
  }),
  commitFailed: defineError({
    code: 'KN0589',
    message: 'a commit failed: {detail}',
    hint: 'run "kornakctl sessions" and "kornakctl logs", and check the disks of the primary',
  }),
  repairFailed: defineError({
    code: 'KN0588',
    message: 'could not set up {role}: {detail}',
    hint: 'remove the cause, and run "kornakctl probe --repair"',
  }),
  noLeader: defineError({
    code: 'KN0587',
    message: 'cluster {cluster} has no leader',
    hint: 'run "kornakctl explain"',
  }),
  endpointsFail: defineError({
    code: 'KN0586',
    message: 'the cluster file is applied, but the client probe on {host} failed',
    hint: 'follow the hints above, and run "kornakctl probe" on a node',
  }),
};
