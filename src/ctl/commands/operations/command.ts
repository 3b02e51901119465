import type { Command } from 'commander';
import { oneLine } from '../../../core/layout/one-line.ts';
import { nearestName } from '../../../core/settings/nearest-name.ts';
import {
  type CommandDefinition,
  type GlobalOptions,
  type ProgramParts,
  withSession,
} from '../../command-definition.ts';
import { addPlanOptions, dryRunOption } from '../../plan-options.ts';
import { addTableFormats } from '../../shared-options.ts';
import type { OperationFlags } from './operations.ts';

export const operationsCommand: CommandDefinition = (program, parts) => {
  const operations = program.command('operations').description('List, follow, cancel, resume and undo long operations');
  const subcommand = (name: 'show' | 'follow' | 'cancel', id: string): Command =>
    operations
      .command(`${name} ${id}`)
      .option('--cluster <name>', 'cluster name; the default is the configured scope')
      .action(
        withSession(program, parts, async (session, wanted: string | undefined, flags: OperationFlags) =>
          (await import('./operations.ts'))[name](wanted, flags, session),
        ),
      );
  addTableFormats(operations.command('list [cluster]', { isDefault: true }))
    .description('Show the running and the recent operations')
    .option('--json', 'print a JSON array')
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, flags: OperationFlags) =>
        (await import('./operations.ts')).list({ ...flags, cluster }, session, mistypedSubcommand(operations)),
      ),
    );
  // `list` takes one argument, so a word that has a second one after it is no cluster's name.
  operations.hook('preSubcommand', ({ args: [word = '', next] }) => {
    const meant = mistypedSubcommand(operations);
    if (meant !== undefined && next?.startsWith('-') === false)
      operations.error(`error: unknown command '${oneLine(word)}'; did you mean "kornakctl operations ${meant}"?`);
  });
  subcommand('show', '[id]')
    .description('Show one operation; the default is the one in progress, or else the latest')
    .option('--json', 'print a JSON object');
  subcommand('follow', '[id]')
    .description('Show the progress of an operation until it ends, and exit with 1 unless it succeeded')
    .option('--json', 'print the final record as a JSON object');
  subcommand('cancel', '<id>')
    .description('Stop an operation, and wait until it has stopped')
    .option('--abandon', 'let other operations run although this one has stopped halfway; nothing is undone')
    .addOption(dryRunOption())
    .option('--force', 'do not ask for confirmation');
  addSteps(operations, program, parts);
  operations.command('hold-setup <caller> [detail]', { hidden: true }).action(
    withSession(program, parts, async (session, caller: string, detail: string | undefined) => {
      const [{ holdRecord }, { namedCluster }] = await Promise.all([
        import('../../../client/record/remote-owner.ts'),
        import('../../../client/read-cluster.ts'),
      ]);
      const records = session.dcs.operations(namedCluster(undefined, session));
      const request = { kind: 'setup', detail, requestedBy: caller, withoutEtcd: 'continue' } as const;
      await holdRecord(records, request, { input: process.stdin, output: process.stdout });
      return 0;
    }),
  );
};

/** The subcommand that the first argument resembles. Commander passes such a word to `list`, as the name of a cluster. */
function mistypedSubcommand({ args: [word = ''], commands }: Command): string | undefined {
  const names = commands.map((command) => command.name());
  return names.includes(word) ? undefined : nearestName(word, names);
}

function addSteps(operations: Command, program: Command, { open, done }: ProgramParts): void {
  const steps = [
    ['resume', '[id]', 'Continue an operation that stopped halfway; the default is the latest one'],
    ['undo', '<id>', 'Undo a restore or a major upgrade, or an unfinished rotation, migration or cluster switchover'],
  ] as const;
  for (const [step, idArgument, description] of steps)
    addPlanOptions(operations.command(`${step} ${idArgument}`))
      .description(description)
      .argument('[arguments...]', "after --: passed on to the operation's own command")
      .option('--cluster <name>', 'cluster name; the default is the configured scope')
      .action(async (id: string | undefined, extra: string[], flags: OperationFlags) => {
        const { runStep } = await import('./run-step.ts');
        // Commander drops the "--", so a file or an option after it arrives as the id.
        const lacksId = step === 'resume' && id !== undefined && /^-|[./]/.test(id);
        const exitCode = await runStep(
          { ...flags, step, ...(lacksId ? { id: undefined, extra: [id, ...extra] } : { id, extra }) },
          program,
          await open(program.opts<GlobalOptions>()),
        );
        if (exitCode !== undefined) done(exitCode);
      });
}
