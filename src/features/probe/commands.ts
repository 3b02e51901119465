import { type CommandDefinition, withSession } from '../../ctl/command-definition.ts';
import type { ProbeFlags } from './cli/probe.ts';

const probeCommand: CommandDefinition = (program, parts) => {
  program
    .command('probe [cluster]')
    .description('Log in through every endpoint and commit, as a client does')
    .option('--repair', "first repair the probe's role and PgBouncer's lookup role")
    .option('--json', 'print a JSON object')
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, flags: ProbeFlags) =>
        (await import('./cli/probe.ts')).probe(cluster, flags, session),
      ),
    );
};

export const PROBE_COMMANDS: readonly CommandDefinition[] = [probeCommand];
