import { type Command, InvalidArgumentError, Option } from 'commander';
import { type CommandDefinition, withSession } from '../../../../ctl/command-definition.ts';
import type { Format } from '../../../../ctl/output/format.ts';
import { collect, formatOption, jsonOption } from '../../../../ctl/shared-options.ts';
import { addPlanOptions } from '../../../../ctl/plan-options.ts';
import type { InitFlags } from './init.ts';
import type { RenewFlags } from './renew.ts';

const DAYS_MAX = 3650;

function addIssuingOptions(command: Command): Command {
  return addPlanOptions(command)
    .option(
      '--dir <dir>',
      'directory of the CA and the issued certificates; the default is ~/.config/kornak/tls/CLUSTER',
    )
    .option(
      '--host <[member=]name>',
      "another host name or address for all members' certificates, or one member's; may be repeated",
      collect,
      [],
    )
    .option('--days <number>', 'validity of new certificates; the default is 825', parseDays);
}

export const tlsCommand: CommandDefinition = (program, parts) => {
  const tls = program
    .command('tls')
    .description('Manage the certificates of PostgreSQL, the REST API, etcd and pgBackRest');
  addIssuingOptions(tls.command('init [cluster]'))
    .description("Create a private CA and each host's certificates in a directory on this machine")
    .option('--ca-cert <file>', 'issue from your own CA instead of creating one')
    .option('--ca-key <file>', 'the unencrypted key of your CA')
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, flags: InitFlags) => {
        if ((flags.caCert === undefined) !== (flags.caKey === undefined))
          program.error('error: --ca-cert and --ca-key must be used together', { exitCode: 2 });
        return (await import('./init.ts')).init(cluster, flags, session);
      }),
    );
  tls
    .command('status [cluster]')
    .description('Show the certificates in use; exit with 1 if one has a problem or expires within 30 days')
    .addOption(formatOption())
    .addOption(jsonOption())
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, { format }: { format: Format }) =>
        (await import('./status.ts')).status(cluster, format, session),
      ),
    );
  addIssuingOptions(tls.command('renew [cluster]'))
    .description('Replace the certificates that expire within 90 days or have a problem, without a restart')
    .option('--all', 'replace every certificate from this CA, whenever it expires')
    .option('--change-ca', 'also replace certificates from other CAs')
    .option('--skip <member>', 'leave out a member that is down; may be repeated', collect, [])
    .addOption(
      new Option(
        '--from <dir>',
        'install your own certificates from hosts/MEMBER/SERVICE.crt and .key in this directory',
      ).conflicts(['dir', 'days', 'host', 'all', 'changeCa']),
    )
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, flags: RenewFlags) =>
        (await import('./renew.ts')).renew(cluster, flags, session),
      ),
    );
};

function parseDays(text: string): number {
  if (!/^[1-9]\d*$/.test(text) || Number(text) > DAYS_MAX)
    throw new InvalidArgumentError(`It must be a whole number from 1 to ${DAYS_MAX}.`);
  return Number(text);
}
