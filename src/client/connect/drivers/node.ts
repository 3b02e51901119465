// Node.js repeats an unanswered keepalive every second, ten times.
import { entriesOf, hostOptions, NEXT_HOST_SECONDS, type Options, PAUSE_SECONDS, type Target } from '../target.ts';
import { type Driver, lines, literal } from './driver.ts';

const READ_FILE = 'import { readFileSync } from "node:fs";';

/** node-postgres has no option for this. An object with `submit`, such as a cursor, sends its own messages. */
const UNNAMED_QUERIES = `  // This PgBouncer has no named prepared statements, so queries lose their names.
  Client: class extends pg.Client {
    query(query, ...rest) {
      const isNamed = query?.name && !query.submit;
      return super.query(isNamed ? { ...query, text: query.text, values: query.values, name: undefined } : query, ...rest);
    }
  },`;

export const NODE_POSTGRES: Driver = {
  language: 'js',
  usage: 'This is an ES module for pg 8. A client from pool.connect() needs its own "error" listener.',
  pooledNote: 'The "notification" event does not fire, so Graphile Worker and other listeners need the session port.',
  stillPrepares:
    'This pool removes the names of queries. A library that makes its own pool must turn them off itself, or it fails.',
  limit: 'one-host',
  text: (target) =>
    lines(
      target.caFile !== undefined && READ_FILE,
      'import pg from "pg";\n',
      'export const pool = new pg.Pool({',
      ...properties(hostOptions(target)),
      ...login(target),
      // It also limits the wait for a free connection of the pool.
      `  connectionTimeoutMillis: ${PAUSE_SECONDS * 1000},`,
      '  keepAlive: true,',
      '  keepAliveInitialDelayMillis: 1000,',
      !target.prepares && UNNAMED_QUERIES,
      '});',
      '// Without a listener, the loss of an idle connection would end the process.',
      'pool.on("error", (error) => console.error("database connection lost:", error.message));',
    ),
};

const SOCKET_WITH_TIMEOUT = `  // A login may wait during a switchover, but a dead host must not use up connect_timeout.
  socket: (_, host, port) =>
    new Promise((resolve, reject) => {
      const socket = connect({ host, port, noDelay: true, timeout: ${NEXT_HOST_SECONDS * 1000} }, () => resolve(socket.setTimeout(0)));
      socket.on("error", reject).on("timeout", () => socket.destroy(new Error(host + " does not answer")));
    }),`;

export const POSTGRES_JS: Driver = {
  language: 'js',
  usage: 'This is an ES module for postgres 4.',
  pooledNote: 'sql.listen() gets nothing, and sql.reserve() does not reserve a server connection.',
  limit: 'no-send-timeout',
  text(target) {
    const { addresses, sessionAttributes, loginSeconds } = target;
    const hasOwnSocket = target.isPooled && addresses.length > 1;
    return lines(
      target.caFile !== undefined && READ_FILE,
      hasOwnSocket && 'import { connect } from "node:net";',
      'import postgres from "postgres";\n',
      'export const sql = postgres({',
      `  host: [${addresses.map(({ host }) => literal(host)).join(', ')}],`,
      `  port: [${addresses.map(({ port }) => port).join(', ')}],`,
      ...login(target),
      ...properties({ target_session_attrs: sessionAttributes, connect_timeout: loginSeconds, keep_alive: 1 }),
      // The default grows to 20 s.
      '  backoff: 0.2,',
      !target.prepares && '  prepare: false,',
      hasOwnSocket && SOCKET_WITH_TIMEOUT,
      '});',
    );
  },
};

function login({ database, user, caFile, sslMode }: Target): readonly (string | false)[] {
  const anyName = sslMode === 'verify-ca' ? ', checkServerIdentity: () => undefined' : '';
  return [
    ...properties({ database, user }),
    caFile !== undefined && `  ssl: { ca: readFileSync(${literal(caFile)})${anyName} },`,
  ];
}

function properties(options: Options): readonly string[] {
  return entriesOf(options).map(([name, value]) => `  ${name}: ${literal(value)},`);
}
