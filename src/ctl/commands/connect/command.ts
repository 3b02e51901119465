import { InvalidArgumentError, Option } from 'commander';
import { DRIVER_NAMES } from '../../../client/connect/choices.ts';
import { type CommandDefinition, withSession } from '../../command-definition.ts';
import type { ConnectFlags } from './connect.ts';

export const connectCommand: CommandDefinition = (program, parts) => {
  program
    .command('connect [cluster]')
    .description("Print the connection settings for an application's driver")
    .addOption(new Option('--driver <name>', 'the driver or framework (default: psql)').choices(DRIVER_NAMES))
    .addOption(new Option('--pooled', 'connect through PgBouncer').conflicts('readOnly'))
    .option('--read-only', 'connect to the replicas')
    .option('--user <name>', 'the user (default: the first in the cluster file, or postgres)', oneLine)
    .option('--database <name>', "the database (default: the user's, or postgres)", oneLine)
    .option('--ca-file <path>', "where the application's machine has the CA certificate", oneLine)
    .option('--host <host[:port]>', 'use this load balancer or proxy; repeat it, or use commas, for several', addHosts)
    .addOption(
      new Option('--host-list', 'list the proxy hosts instead of the load balancer or virtual IP').conflicts('host'),
    )
    .addOption(
      new Option(
        '--local-proxy',
        "print haproxy.cfg for the application's machine or, with --driver, the settings for it; --host names the hosts to prefer",
      ).conflicts('hostList'),
    )
    .addOption(
      new Option('--local-port <port>', "the first of the local proxy's three ports (default: the cluster's ports)")
        .argParser(firstPort)
        .implies({ localProxy: true }),
    )
    .option('--json', 'print a JSON object')
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, flags: ConnectFlags) => {
        const { connect } = await import('./connect.ts');
        return connect(cluster, flags, session);
      }),
    );
};

function oneLine(text: string): string {
  if (!/^\P{Cc}+$/u.test(text)) throw new InvalidArgumentError('It must not be empty or contain control characters.');
  return text;
}

function firstPort(text: string): number {
  if (/^[1-9]\d*$/.test(text) && Number(text) <= 65_533) return Number(text);
  throw new InvalidArgumentError('It must be a number from 1 to 65533.');
}

function addHosts(text: string, earlier: readonly string[] = []): readonly string[] {
  return [...earlier, ...text.split(',').map((host) => host.trim())];
}
