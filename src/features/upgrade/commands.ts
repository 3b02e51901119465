import { type CommandDefinition, withSession } from '../../ctl/command-definition.ts';
import type { UpgradeFlags } from './cli/upgrade.ts';

const upgradeCommand: CommandDefinition = (program, parts) => {
  program
    .command('upgrade [cluster]')
    .description('Upgrade the cluster to a newer major version of PostgreSQL')
    .option('--to <version>', 'new major version, such as 18')
    .option('--bin-dir <dir>', "directory of the new version's programs on every member")
    .option('--keep <member>', 'leave this replica stopped on the old version, as a way back')
    .option(
      '--disable-subscriptions',
      'accept that subscriptions stay disabled after an upgrade from a version before 17',
    )
    .option('--allow-unknown-version', 'accept a major version with which this Kornak has not been tested')
    .option('--dry-run', 'check every member, show the plan and stop')
    .option('--reindex-first', 'rebuild the affected indexes before clients resume, instead of concurrently')
    .option('--rehearse', 'like --dry-run, and upgrade a copy of the schema to predict the wait')
    .option('--resume', 'wait for a running or interrupted upgrade, and show its outcome')
    .option('--undo', "return to the kept member's data, and discard every commit since the upgrade")
    .option('--finish', 'remove the old files, and clone the kept member')
    .option('--force', 'do not prompt')
    .option('--json', 'print the plan and the result as a JSON object')
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, flags: UpgradeFlags) => {
        const { upgrade } = await import('./cli/upgrade.ts');
        return upgrade(cluster, flags, session);
      }),
    );
};

export const UPGRADE_COMMANDS: readonly CommandDefinition[] = [upgradeCommand];
