import { type Command, InvalidArgumentError, Option } from 'commander';
import { integerFromText } from '../../core/settings/quantity.ts';
import { type CommandDefinition, type ProgramParts, withSession } from '../../ctl/command-definition.ts';
import type { HaproxyFlags } from './cli/haproxy.ts';
import type { PgbouncerFlags } from './cli/pgbouncer.ts';

const haproxyCommand: CommandDefinition = (program, parts) => {
  const haproxy = program.command('haproxy').description('Generate or check an HAProxy configuration');
  haproxy
    .command('generate [cluster]')
    .description('Print haproxy.cfg for the current members')
    .option('--bind <address>', 'address of the write and read ports (default: all)')
    .option('--write-port <port>', 'port that leads to the primary (default: 5000)', port)
    .option('--read-port <port>', 'port that leads to the replicas, or else to the primary (default: 5001)', port)
    .option('--max-lag <size>', 'send no reads to a replica with more lag, such as 16MB', bytes)
    .option('--site <site>', 'send reads to the replicas of this site while it has any')
    .option('--stats-bind <address>', 'address of the statistics page, which has no password (default: 127.0.0.1)')
    .option('--stats-port <port>', 'port of the statistics page (default: 7000)', port)
    .option('--max-connections <count>', 'limit on client connections (default: 2000)', count)
    .option('--socket <path>', 'runtime socket (default: /run/haproxy/admin.sock)')
    .option('--socket-group <group>', 'group that may use the runtime socket, such as postgres')
    .option('--status-socket <path>', 'add a socket from which "kornak gate" reads the state of the servers')
    .option('--user <name>', 'account and group that HAProxy switches to; "" for none (default: haproxy)')
    .option('--ca-file <path>', 'CA certificate on the proxy machine, to verify a REST API with TLS')
    .option('--client-cert-file <path>', 'certificate and key in one file, if the REST API requires them')
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, flags: HaproxyFlags) => {
        const { generateHaproxy } = await import('./cli/haproxy.ts');
        return generateHaproxy(cluster, flags, session);
      }),
    );
  haproxy
    .command('check <file>')
    .description('Explain what is wrong with an HAProxy configuration; exit with 1 if anything is')
    .addOption(new Option('-f, --format <format>', 'output format').choices(['pretty', 'json']).default('pretty'))
    .addOption(new Option('--json', 'print a JSON array').implies({ format: 'json' }))
    .action(async (file: string, { format }: { readonly format: string }) => {
      const { checkHaproxy } = await import('./cli/haproxy.ts');
      parts.done(await checkHaproxy(file, format === 'json', parts.terminal));
    });
};

const pgbouncerCommand: CommandDefinition = (program, parts) => {
  const pgbouncer = program.command('pgbouncer').description('Generate a PgBouncer configuration, or clean its pools');
  pgbouncer
    .command('generate [cluster]')
    .description('Print pgbouncer.ini, with transaction pooling and SCRAM authentication')
    .option('--bind <address>', 'address to listen on (default: all)')
    .option('--port <port>', 'port to listen on (default: 6432)', port)
    .option('--socket-dir <path>', 'directory of the Unix socket; "" for none (default: /var/run/postgresql)')
    .option('--haproxy-host <host>', 'host of HAProxy (default: 127.0.0.1)')
    .option('--haproxy-port <port>', "HAProxy's write port (default: 5000)", port)
    .addOption(
      new Option(
        '--databases-file <path>',
        'connect directly to the primary: create and include this file, which a router must update',
      ).conflicts(['haproxyHost', 'haproxyPort']),
    )
    .option('--pool-size <count>', 'server connections for each database and user (default: 20)', count)
    .option('--max-connections <count>', 'limit on client connections (default: 1000)', count)
    .option(
      '--pgbouncer-version <version>',
      'the version that will read the file (default: the one installed here)',
      version,
    )
    .option('--cert-file <path>', 'require TLS from clients, with this certificate')
    .option('--key-file <path>', 'key of that certificate')
    .addOption(
      new Option('--server-sslmode <mode>', 'TLS to PostgreSQL (default: prefer, or verify-ca with a CA file)').choices(
        ['disable', 'prefer', 'require', 'verify-ca', 'verify-full'],
      ),
    )
    .option('--server-ca-file <path>', "CA certificate that verifies PostgreSQL's")
    .option('--auth-file <path>', "file with PgBouncer's own password (default: /etc/pgbouncer/userlist.txt)")
    .option('--create-auth', 'create the role and, in every database, the function that look up passwords')
    .option('-U, --username <user>', 'superuser for --create-auth (default: PGUSER, or postgres)')
    .option('--password', "prompt for the superuser's password")
    .option('--force', 'set a new password if the role exists and the authentication file lacks it')
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, flags: PgbouncerFlags) => {
        const { generatePgbouncer } = await import('./cli/pgbouncer.ts');
        return generatePgbouncer(cluster, flags, session);
      }),
    );
  pgbouncer
    .command('reconnect [cluster]')
    .description('Replace the server connections of every PgBouncer, to drop settings that a client left in the pool')
    .action(
      withSession(program, parts, async (session, cluster: string | undefined) => {
        const { cleanPools } = await import('./cli/routing.ts');
        return cleanPools(cluster, session);
      }),
    );
};

function routingCommand(program: Command, parts: ProgramParts): void {
  const routing = program.command('routing').description('Show the proxies in front of the cluster');
  routing
    .command('status [cluster]')
    .description('Show each registered proxy and where it points; exit with 1 if one has a problem')
    .addOption(new Option('-f, --format <format>', 'output format').choices(['pretty', 'json']).default('pretty'))
    .addOption(new Option('--json', 'print a JSON object').implies({ format: 'json' }))
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, flags: { readonly format: string }) => {
        const { showRouting } = await import('./cli/routing.ts');
        return showRouting(cluster, flags.format === 'json', session);
      }),
    );
  routing
    .command('forget <router> [cluster]')
    .description('Remove the proxies of an offline router from the status')
    .action(
      withSession(program, parts, async (session, router: string, cluster: string | undefined) => {
        const { forgetRouter } = await import('./cli/routing.ts');
        return forgetRouter(cluster, router, session);
      }),
    );
}

export const ROUTING_COMMANDS: readonly CommandDefinition[] = [haproxyCommand, pgbouncerCommand, routingCommand];

function version(text: string): string {
  if (/^\d+(\.\d+){1,2}$/.test(text)) return text;
  throw new InvalidArgumentError('It must be a version such as 1.22.');
}

function wholeNumber(text: string, max: number): number {
  if (/^\d+$/.test(text) && Number(text) >= 1 && Number(text) <= max) return Number(text);
  throw new InvalidArgumentError(`It must be a whole number from 1 to ${max}.`);
}

function port(text: string): number {
  return wholeNumber(text, 65_535);
}

function count(text: string): number {
  return wholeNumber(text, 1_000_000);
}

function bytes(text: string): number {
  const value = integerFromText(text, 'B');
  if (value !== undefined && Number.isSafeInteger(value) && value >= 0) return value;
  throw new InvalidArgumentError('It must be a number of bytes, or a size such as 512kB, 16MB or 1GB.');
}
