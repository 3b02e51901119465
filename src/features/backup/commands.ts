import { type Command, Option } from 'commander';
import {
  type CommandDefinition,
  type GlobalOptions,
  type ProgramParts,
  withSession,
} from '../../ctl/command-definition.ts';
import { addTableFormats } from '../../ctl/shared-options.ts';
import type { ListFlags } from './cli/list.ts';
import type { OperationFlags, OperationName } from './cli/operations.ts';

function repoOption(fallback: string): Option {
  return new Option('--repo <name>', `which of two repositories; the default is ${fallback}`).choices([
    'first',
    'second',
  ]);
}

function untilOption(): Option {
  return new Option(
    '--until <time>',
    'keep it until a date, or for a time such as "90 days"; the default is until it is released',
  );
}

function keepingCommands(backup: Command): readonly Command[] {
  return [
    backup
      .command('keep [cluster]')
      .description('Keep a backup under a name, whatever the retention')
      .requiredOption('--name <name>', 'name by which to restore and release it')
      .option('--label <label>', 'backup to keep; the default is the newest sound one')
      .addOption(untilOption()),
    backup
      .command('release [cluster]')
      .description('Let kept backups expire')
      .option('--name <name>', 'remove this name from its backup')
      .option('--label <label>', 'stop keeping this backup, also for its week, month or year')
      .option('--surplus', 'apply a lowered weekly, monthly or yearly retention to the existing backups')
      .option('--dry-run', 'only show what would be released and deleted')
      .option('--force', 'do not ask for confirmation'),
  ];
}

function operation(program: Command, parts: ProgramParts, command: Command): void {
  command
    .addOption(repoOption('the first'))
    .option('--no-wait', 'return as soon as it has started')
    .option('--json', 'print the result as a JSON object')
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, flags: OperationFlags) => {
        const { runOperation } = await import('./cli/operations.ts');
        return runOperation(command.name() as OperationName, { ...flags, cluster }, session);
      }),
    );
}

const backupCommand: CommandDefinition = (program, parts) => {
  const backup = program.command('backup').description('Take, list and test physical backups');
  const subcommand = (name: string, description: string): Command =>
    backup.command(`${name} [cluster]`).description(description);
  const create = subcommand('create', 'Take a backup')
    .addOption(new Option('--type <type>', 'type of backup').choices(['full', 'diff', 'incr']).default('full'))
    .option('--member <name>', 'member to back up; the default is a healthy replica, or else the primary')
    .option('--keep <name>', 'keep it under this name, whatever the retention')
    .addOption(untilOption())
    .option('--dry-run', 'only show which backups would expire after it')
    .option('--start-over', 'create the stanza again if the repository has lost it; check first that it is mounted');
  addTableFormats(
    subcommand('list', 'List the backups and the time ranges that can be restored; needs no running cluster'),
  )
    .addOption(repoOption('both'))
    .option('--repo-time <time>', 'read a bucket with versioning as it was at this time, before backups were deleted')
    .option('--repository <dir>', 'read this directory instead of asking the cluster')
    .option('--stanza <name>', "stanza in that directory; the default is the cluster's name")
    .option('--json', 'print a JSON object')
    .action(async (cluster: string | undefined, flags: ListFlags) => {
      const { list } = await import('./cli/list.ts');
      parts.done(await list({ ...flags, cluster }, program.opts<GlobalOptions>(), parts));
    });
  subcommand('status', 'Show the last backup and drill, the state of the WAL archive, and any problems')
    .option('--json', 'print a JSON object')
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, { json }: { readonly json?: true }) => {
        const { status } = await import('./cli/status.ts');
        return status(cluster, json === true, session);
      }),
    );
  const verify = subcommand('verify', 'Check all checksums in the repository, and the WAL archive for gaps');
  const expire = subcommand('expire', 'Delete the backups that the retention no longer needs')
    .option('--label <label>', 'also delete this backup, and those that depend on it')
    .option('--dry-run', 'only show what would be deleted')
    .option('--force', 'do not ask for confirmation');
  const drill = subcommand(
    'drill',
    'Restore the latest backup to a scratch directory, replay the archive and check the result',
  )
    .option('--label <label>', 'backup to restore instead of the latest')
    .option('--member <name>', 'member to run it on; the default is a healthy replica, or else the primary');
  subcommand('take-over', "Let a promoted standby cluster archive into its source's stanza, and expire its backups")
    .addOption(repoOption('both'))
    .option('--dry-run', 'only show the plan; the repository is not checked')
    .option('--force', 'do not ask for confirmation')
    .option('--json', 'print the result as a JSON object')
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, flags: OperationFlags) =>
        (await import('./cli/operations.ts')).takeOver({ ...flags, cluster }, session),
      ),
    );
  for (const command of [create, verify, expire, drill, ...keepingCommands(backup)]) operation(program, parts, command);
};

export const BACKUP_COMMANDS: readonly CommandDefinition[] = [backupCommand];
