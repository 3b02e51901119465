import { Option } from 'commander';
import { type CommandDefinition, type GlobalOptions, withSession } from '../../../../ctl/command-definition.ts';
import { collect } from '../../../../ctl/shared-options.ts';
import { AGENT_ROLES } from '../../agent-roles.ts';
import { addPlanOptions, type PlanFlags } from '../../../../ctl/plan-options.ts';
import type { RotateFlags } from './rotate.ts';

export const secretsCommand: CommandDefinition = (program, parts) => {
  const secrets = program.command('secrets').description("Rotate the agents' PostgreSQL passwords");
  addPlanOptions(secrets.command('rotate [cluster]'))
    .description(
      'Change the superuser, replication and rewind passwords on all members, or resume an interrupted change',
    )
    .addOption(new Option('--role <roles...>', 'change only these').choices(AGENT_ROLES))
    .option('--from <dir>', 'read the new passwords from ROLE.password in this directory instead of generating them')
    .option('--skip <member>', 'leave out a member that is gone for good; may be repeated', collect, [])
    .addOption(
      new Option('--resume', 'only finish a rotation that is in progress').conflicts(['role', 'from', 'abort']),
    )
    .addOption(
      new Option('--abort', 'cancel a rotation that has not changed any password yet').conflicts(['role', 'from']),
    )
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, flags: RotateFlags) =>
        (await import('./rotate.ts')).rotate(cluster, flags, session),
      ),
    );
  secrets
    .command('stage <file>')
    .description('On a member whose REST API cannot take secrets: store the passwords that "rotate" wrote to a file')
    .action(
      withSession(program, parts, async (session, file: string) =>
        (await import('./on-member.ts')).stage(file, program.opts<GlobalOptions>().configFile, session),
      ),
    );
  addPlanOptions(secrets.command('activate'))
    .description('On a member whose agent cannot log in after an interrupted rotation: switch to the new passwords')
    .action(async (flags: PlanFlags) => {
      parts.done(
        await (
          await import('./on-member.ts')
        ).activate(program.opts<GlobalOptions>().configFile, flags, parts.terminal),
      );
    });
};
