import { InvalidArgumentError } from 'commander';
import { integerFromText } from '../../core/settings/quantity.ts';
import { commandGroup, subcommand, type FlagsOf } from '../../ctl/command-definition.ts';
import { JSON_ROWS, parsePort, SQL_VARIABLES, TEXT_OR_JSON, upTo } from '../../ctl/shared-options.ts';

const generateHaproxy = subcommand('generate [cluster]', {
  summary: 'Print haproxy.cfg for the current members',
  examples: ['--max-lag 16MB'],
  placement: 'reads',
  options: {
    '--bind <address>': 'address of the write and read ports (default: all)',
    '--write-port <port>': { help: 'port that leads to the primary (default: 5000)', parse: parsePort },
    '--read-port <port>': {
      help: 'port that leads to the replicas, or else to the primary (default: 5001)',
      parse: parsePort,
    },
    '--max-lag <size>': { help: 'send no reads to a replica with more lag, such as 16MB', parse: parseBytes },
    '--site <site>': 'send reads to the replicas of this site while it has any',
    '--stats-bind <address>': 'address of the statistics page, which has no password (default: 127.0.0.1)',
    '--stats-port <port>': { help: 'port of the statistics page (default: 7000)', parse: parsePort },
    '--max-connections <count>': { help: 'limit on client connections (default: 2000)', parse: upTo(1_000_000) },
    '--socket <path>': { help: 'runtime socket (default: /run/haproxy/admin.sock)', path: 'text' },
    '--socket-group <group>': 'group that may use the runtime socket, such as postgres',
    '--status-socket <path>': {
      help: 'add a socket from which "kornak gate" reads the state of the servers',
      path: 'text',
    },
    '--user <name>': 'account and group that HAProxy switches to; "" for none (default: haproxy)',
    '--ca-file <path>': {
      help: 'CA certificate on the proxy machine, to verify a REST API with TLS (default: ctl.cacert)',
      path: 'text',
    },
    '--client-cert-file <path>': {
      help: 'certificate and key in one file, if the REST API requires them',
      path: 'text',
    },
  },
}).run(async ({ cluster, ...flags }, session) =>
  (await import('./cli/haproxy.ts')).generateHaproxy(cluster, flags, session),
);

const check = subcommand('check <file>', {
  summary: 'Explain what is wrong with an HAProxy configuration; exit with 1 if anything is',
  examples: ['/etc/haproxy/haproxy.cfg'],
  placement: 'local',
  options: { ...TEXT_OR_JSON, ...JSON_ROWS },
}).runWithoutSession(async ({ file, format }, { terminal }) =>
  (await import('./cli/haproxy.ts')).checkHaproxy(file, format === 'json', terminal),
);

export const haproxyCommand = commandGroup('haproxy', {
  group: 'Access and proxies',
  summary: 'Generate or check an HAProxy configuration',
  page: 'docs/install/by-hand.md#haproxy',
  subcommands: [generateHaproxy, check],
});

const generatePgbouncer = subcommand('generate [cluster]', {
  summary: 'Print pgbouncer.ini, with transaction pooling and SCRAM authentication',
  examples: ['--create-auth'],
  placement: 'oneNode',
  options: {
    '--bind <address>': 'address to listen on (default: all)',
    '--port <port>': { help: 'port to listen on (default: 6432)', parse: parsePort },
    '--socket-dir <path>': {
      help: 'directory of the Unix socket; "" for none (default: /var/run/postgresql)',
      path: 'text',
    },
    '--haproxy-host <host>': 'host of HAProxy (default: 127.0.0.1)',
    '--haproxy-port <port>': { help: "HAProxy's write port (default: 5000)", parse: parsePort },
    '--databases-file <path>': {
      help: 'connect directly to the primary: create and include this file, which a router must update',
      conflicts: ['haproxyHost', 'haproxyPort'],
      path: 'onNode',
    },
    '--pool-size <count>': {
      help: 'server connections for each database and user (default: 20)',
      parse: upTo(1_000_000),
    },
    '--max-connections <count>': { help: 'limit on client connections (default: 1000)', parse: upTo(1_000_000) },
    '--pgbouncer-version <version>': {
      help: 'the version that will read the file (default: the one installed here)',
      parse: parseVersion,
    },
    '--cert-file <path>': { help: 'require TLS from clients, with this certificate', path: 'text' },
    '--key-file <path>': { help: 'key of that certificate', path: 'text' },
    '--server-sslmode <mode>': {
      help: 'TLS to PostgreSQL (default: prefer, or verify-ca with a CA file)',
      choices: ['disable', 'prefer', 'require', 'verify-ca', 'verify-full'],
    },
    '--server-ca-file <path>': {
      help: "CA certificate that verifies PostgreSQL's (default: the member's sslrootcert)",
      path: 'text',
    },
    '--auth-file <path>': {
      help: "file with PgBouncer's own password (default: /etc/pgbouncer/userlist.txt)",
      path: 'onNode',
    },
    '--create-auth': 'create the role and, in every database, the function that look up passwords',
    '-U, --username <user>': 'superuser for --create-auth (default: PGUSER, or postgres)',
    '--password': "prompt for the superuser's password",
    '--force': 'set a new password if the role exists and the authentication file lacks it',
  },
  environment: SQL_VARIABLES,
}).run(async ({ cluster, ...flags }, session) =>
  (await import('./cli/pgbouncer.ts')).generatePgbouncer(cluster, flags, session),
);

const reconnect = subcommand('reconnect [cluster]', {
  summary: 'Replace the server connections of every PgBouncer, to drop settings that a client left in the pool',
  examples: [''],
  page: 'docs/connect/connecting.md#the-pooled-port',
  placement: 'changes',
}).run(async ({ cluster }, session) => (await import('./cli/routing.ts')).cleanPools(cluster, session));

export const pgbouncerCommand = commandGroup('pgbouncer', {
  group: 'Access and proxies',
  summary: 'Generate a PgBouncer configuration, or clean its pools',
  page: 'docs/install/by-hand.md#pgbouncer',
  subcommands: [generatePgbouncer, reconnect],
});

const status = subcommand('status [cluster]', {
  summary: 'Show each registered proxy and where it points; exit with 1 if one has a problem',
  examples: [''],
  placement: 'reads',
  options: {
    ...TEXT_OR_JSON,
    '--json': { help: 'print a JSON object', implies: { format: 'json' } },
  },
}).run(async ({ cluster, format }, session) =>
  (await import('./cli/routing.ts')).showRouting(cluster, format === 'json', session),
);

const forget = subcommand('forget <router> [cluster]', {
  summary: 'Remove the proxies of an offline router from the status',
  examples: ['proxy2'],
  placement: 'changes',
}).run(async ({ cluster, router }, session) =>
  (await import('./cli/routing.ts')).forgetRouter(cluster, router, session),
);

export const routingCommand = commandGroup('routing', {
  group: 'Access and proxies',
  summary: 'Show where the proxies point',
  page: 'docs/connect/routing.md#the-router',
  subcommands: [status, forget],
});

export type HaproxyFlags = FlagsOf<typeof generateHaproxy>;
export type PgbouncerFlags = FlagsOf<typeof generatePgbouncer>;

function parseVersion(text: string): string {
  if (/^\d+(\.\d+){1,2}$/.test(text)) return text;
  throw new InvalidArgumentError('It must be a version such as 1.22.');
}

function parseBytes(text: string): number {
  const value = integerFromText(text, 'B');
  if (value !== undefined && Number.isSafeInteger(value) && value >= 0) return value;
  throw new InvalidArgumentError('It must be a number of bytes, or a size such as 512kB, 16MB or 1GB.');
}
