import { InvalidArgumentError, Option } from 'commander';
import { type CommandDefinition, withSession } from '../../../../ctl/command-definition.ts';
import { collect } from '../../../../ctl/shared-options.ts';
import type { FirewallFlags } from './firewall.ts';

export const firewallCommand: CommandDefinition = (program, parts) => {
  program
    .command('firewall [cluster]')
    .description('Print firewall rules for the ports and peers in use; nothing is applied')
    .addOption(new Option('--format <format>', 'the firewall').choices(['ufw', 'nftables']).makeOptionMandatory())
    .option('--host <name>', 'print only the rules for this member or etcd member')
    .option(
      '--client <network>',
      'allow applications at this address or network to reach PostgreSQL; may be repeated',
      collect,
      [],
    )
    .option(
      '--proxy <network>',
      'allow a load balancer to reach PostgreSQL, the REST API and etcd; may be repeated',
      collect,
      [],
    )
    .option(
      '--admin <network>',
      'like --proxy, and also the dashboard: for operators and monitoring; may be repeated',
      collect,
      [],
    )
    .option(
      '--peer <address>',
      'treat this address as a member, such as one that is down or about to join; may be repeated',
      collect,
      [],
    )
    .option(
      '--proxy-port <port>',
      'a port of HAProxy or PgBouncer on the members, instead of 5000 and 5001; may be repeated',
      (text, earlier: readonly number[] | undefined) => [...(earlier ?? []), parsePort(text)],
    )
    .option('--ssh-port <port>', 'the SSH port, besides any that members report; the default is 22', parsePort)
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, flags: FirewallFlags) =>
        (await import('./firewall.ts')).firewall(cluster, flags, session),
      ),
    );
};

function parsePort(text: string): number {
  if (!/^[1-9]\d{0,4}$/.test(text) || Number(text) > 65_535)
    throw new InvalidArgumentError('It must be a port from 1 to 65535.');
  return Number(text);
}
