// KN04xx: routing through HAProxy and PgBouncer.
import { defineError } from '../problem.ts';

export const ROUTING_ERRORS = {
  // Generating a configuration.
  notPlainWord: defineError({
    code: 'KN0401',
    message: 'the {what} {value} cannot be used in a proxy configuration',
    hint: 'use only letters, digits and _ . / @ + -',
  }),
  invalidHost: defineError({
    code: 'KN0402',
    message: '"{value}" is not a host name or an IP address',
    hint: 'give the address without a port or brackets',
  }),
  portRepeated: defineError({
    code: 'KN0403',
    message: 'port {port} is used twice',
    hint: 'choose different ports for writes, reads and statistics',
  }),
  optionNeedsOther: defineError({
    code: 'KN0404',
    message: '{option} needs {other}',
    hint: 'give both options, or neither',
  }),
  noMembers: defineError({
    code: 'KN0405',
    message: 'cluster {cluster} has no member with a valid PostgreSQL and REST API address',
    hint: 'start the members, and check them with "kornakctl list"',
  }),
  noPrimary: defineError({
    code: 'KN0406',
    message: 'cluster {cluster} has no running primary',
    hint: 'run "kornakctl explain" to see why, and try again when it has one',
  }),
  fileNotWritten: defineError({
    code: 'KN0407',
    message: 'cannot update {file}: {detail}',
    hint: 'run the command as the account that runs PgBouncer, or choose another path',
  }),
  authPasswordUnknown: defineError({
    code: 'KN0408',
    message: 'role {role} already exists, but {file} does not have its password',
    hint: 'copy that line from another PgBouncer, or add --force to set a new password, which locks out the other PgBouncers',
  }),
  authSetupFailed: defineError({
    code: 'KN0409',
    message: 'cannot set up authentication for PgBouncer in database {database}: {detail}',
    hint: 'connect as a superuser with --username, and repeat the command',
  }),
  authPasswordHashed: defineError({
    code: 'KN0410',
    message: 'the password of {role} in {file} is a hash',
    hint: 'PgBouncer needs it in clear text; replace it, or delete the line and add --force',
  }),

  // Findings of "kornakctl haproxy check".
  noPostgresBackend: defineError({
    code: 'KN0420',
    message: '{file} has no TCP backend with servers',
    hint: 'give the path of haproxy.cfg, or create one with "kornakctl haproxy generate"',
  }),
  writesReachReplicas: defineError({
    code: 'KN0421',
    message: 'writes reach replicas: {reason}',
    hint: 'use "option httpchk GET /primary", and "check port 8008" (the REST API) on every server',
  }),
  portClash: defineError({
    code: 'KN0422',
    message: 'port {port} clashes with PostgreSQL if HAProxy runs on a database host',
    hint: 'bind another port, such as 5000',
  }),
  slowDetection: defineError({
    code: 'KN0423',
    message: 'detecting a failed primary takes {seconds} s ({fall} checks, {interval} s apart)',
    hint: 'use "inter 2s fall 3", and run the routing feature to switch at once',
  }),
  sessionsNotClosed: defineError({
    code: 'KN0424',
    message: 'old sessions are not closed when a server goes down, so clients hang on a failed primary',
    hint: 'add "on-marked-down shutdown-sessions" to default-server',
  }),
  idleSessionsCut: defineError({
    code: 'KN0425',
    message: 'idle sessions are cut after {seconds} s, and so are queries that run longer',
    hint: 'set "timeout client" and "timeout server" to 24d, and add "option tcpka"',
  }),
  hastyDetection: defineError({
    code: 'KN0426',
    message: 'all sessions are closed if an agent does not answer for {seconds} s, as can happen while it is upgraded',
    hint: 'use "inter 2s fall 3", and run the routing feature to switch at once',
  }),
  checkMissesApi: defineError({
    code: 'KN0427',
    message: 'the HTTP check of {servers} goes to the PostgreSQL port, so it always fails',
    hint: 'add "check port 8008" (the REST API) to the server',
  }),
  httpMode: defineError({
    code: 'KN0428',
    message: '"mode http" cannot carry the PostgreSQL protocol',
    hint: 'use "mode tcp"',
  }),

  // Updating a running proxy.
  socketMissing: defineError({
    code: 'KN0440',
    message: 'cannot reach HAProxy at {socket}: {detail}',
    hint: 'start HAProxy, and check that its "stats socket" is kornak.routing.haproxy.socket',
  }),
  socketDenied: defineError({
    code: 'KN0441',
    message: 'no permission to manage HAProxy at {socket}: {detail}',
    hint: 'give the "stats socket" line "level admin", "mode 660" and a group of the account that runs Kornak',
  }),
  backendMissing: defineError({
    code: 'KN0442',
    message: 'HAProxy has no backend named "{backend}"',
    hint: 'create its configuration with "kornakctl haproxy generate", or rename the backend',
  }),
  commandRefused: defineError({
    code: 'KN0443',
    message: 'HAProxy refused "{command}": {detail}',
    hint: 'create its configuration again with "kornakctl haproxy generate", and reload it',
  }),
  primaryNotServed: defineError({
    code: 'KN0444',
    message: 'HAProxy does not send writes to the primary {member}: {reason}',
    hint: "check the server on HAProxy's statistics page, and that HAProxy can reach the member's REST API",
  }),
  nameUnresolved: defineError({
    code: 'KN0445',
    message: 'cannot resolve the address of member {member}: {detail}',
    hint: 'make its connect_address resolvable on the proxy machine',
  }),
  noSuchCluster: defineError({
    code: 'KN0446',
    message: 'etcd has no cluster named {cluster}',
    hint: "check scope and namespace in the router's file, or start the cluster",
  }),
  consoleUnreachable: defineError({
    code: 'KN0450',
    message: 'cannot reach PgBouncer at {address}: {detail}',
    hint: 'start PgBouncer, and check kornak.routing.pgbouncer.host and port',
  }),
  consoleRefused: defineError({
    code: 'KN0451',
    message: 'PgBouncer at {address} refused the request: {detail}',
    hint: "check kornak.routing.pgbouncer.username and password, admin_users, and PgBouncer's log",
  }),
  databasesFileUnusable: defineError({
    code: 'KN0452',
    message: 'cannot update {file}: {detail}',
    hint: 'create it with "kornakctl pgbouncer generate --databases-file"; Kornak needs write access to it and its directory',
  }),
  reloadIneffective: defineError({
    code: 'KN0453',
    message: 'PgBouncer did not apply {file}: after RELOAD, {detail}',
    hint: "look for a configuration error in PgBouncer's log, and check that pgbouncer.ini includes this file",
  }),
  resumerFailed: defineError({
    code: 'KN0454',
    message: 'did not pause PgBouncer, because the process that ends the pause could not be started: {detail}',
    hint: 'check free memory, and that the state directory and the directory of pause_file are writable',
  }),
  pauseExpired: defineError({
    code: 'KN0455',
    message: 'resuming PgBouncer at the end of pause_timeout, although the primary is not ready',
    hint: 'run "kornakctl explain"; raise kornak.routing.pause_timeout if the operation needs more time',
  }),
  pauseLost: defineError({
    code: 'KN0456',
    message: 'lost the connection to PgBouncer while it was holding clients; pausing it again',
    hint: "if it was restarted, its clients have seen errors; check PgBouncer's log",
  }),
  proxySlow: defineError({
    code: 'KN0457',
    message: '{proxy} at {address} did not answer in {seconds} s',
    hint: 'check the load on its host, and whether clients can connect through it',
  }),

  // Holding clients.
  notDrained: defineError({
    code: 'KN0460',
    message: 'transactions on {proxies} did not finish within {seconds} s',
    hint: 'end long transactions and try again, raise kornak.routing.drain_timeout, or set on_drain_timeout to close, which also helps if PgBouncer 1.21 to 1.25 has kept the connection of a failed COPY',
  }),
  closingTransactions: defineError({
    code: 'KN0461',
    message: 'closing the transactions on {proxies} that did not finish within {seconds} s',
    hint: 'raise kornak.routing.drain_timeout; on_drain_timeout: cancel protects them in a switchover or restart, but not when the agent stops',
  }),
  notPaused: defineError({
    code: 'KN0462',
    message: 'continuing without a pause of {proxy}: {reason}',
    hint: 'its clients may see errors; run "kornakctl routing status"',
  }),
  routerOffline: defineError({
    code: 'KN0463',
    message: 'the router on {router} has stopped reporting',
    hint: 'start it, or run "kornakctl routing forget {router}" if it was removed',
  }),
  notLeader: defineError({
    code: 'KN0464',
    message: 'only the leader can ask proxies to hold clients',
    hint: 'send the request to the leader',
  }),
  noOfflineRouter: defineError({
    code: 'KN0465',
    message: 'there is no offline router named {router}',
    hint: 'see "kornakctl routing status"; a running router must be stopped first',
  }),
  noPools: defineError({
    code: 'KN0466',
    message: 'no PgBouncer is registered for this cluster',
    hint: "run RECONNECT in each PgBouncer's admin console, or set kornak.routing.pgbouncer where it runs",
  }),
  notReconnected: defineError({
    code: 'KN0467',
    message: '{done} of {total} PgBouncers replace their server connections; there was no answer from {proxies}',
    hint: 'see "kornakctl routing status"; where the router is stopped, run RECONNECT in the admin console of PgBouncer',
  }),
  closingKeptConnections: defineError({
    code: 'KN0468',
    message:
      '{proxies} did not release all server connections within {seconds} s, although PostgreSQL has no long transaction; their clients will be disconnected',
    hint: 'PgBouncer 1.21 to 1.25 keeps the connection of a failed COPY until its client disconnects, and every version does so in session mode; send such clients to the session port',
  }),

  // The gate.
  gateUsage: defineError({
    code: 'KN0470',
    message: 'cannot start the gate: {detail}',
    hint: 'run "kornak gate --help"',
  }),
  portsClosed: defineError({
    code: 'KN0471',
    message: 'refusing new connections on port {ports}: {reason}',
    hint: 'clients with a list of hosts use the next one; check HAProxy and the network on this machine, and run "kornakctl routing status"',
  }),
  packetFilterFailed: defineError({
    code: 'KN0472',
    message: 'cannot open or close ports: {detail}',
    hint: 'install nftables and give the gate CAP_NET_ADMIN; if this machine has neither, set proxy.gate to false in the cluster file',
  }),
  routesUnknown: defineError({
    code: 'KN0473',
    message: 'leaving all ports open, because the state of HAProxy is unknown: {detail}',
    hint: 'check that --socket names a "stats socket" of the running HAProxy, and that the gate may use it',
  }),

  // Dead peers.
  deadHostSessions: defineError({
    code: 'KN0479',
    message: 'host {address} does not answer, and its sessions blocked others; ended {count} of them',
    hint: 'their transactions were rolled back; check that host, and if it had only paused, consider setting pause_tolerance',
  }),
};
