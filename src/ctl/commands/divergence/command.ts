import { type CommandDefinition, withSession } from '../../command-definition.ts';
import { addPlanOptions, type PlanFlags } from '../../plan-options.ts';

interface DivergenceFlags extends PlanFlags {
  readonly json?: boolean;
}

const SUBCOMMANDS = [
  ['list', 'List the WAL and data that members set aside when they were rewound or reinitialized'],
  ['show', 'Show one divergence record'],
  ['discard', 'Delete the saved WAL and data of a record, and allow a held repair to proceed'],
] as const;

export const divergenceCommand: CommandDefinition = (program, parts) => {
  const group = program.command('divergence').description('Inspect and discard diverged WAL and data');
  for (const [action, description] of SUBCOMMANDS) {
    const command = group.command(`${action} [cluster] [member] [id]`).description(description);
    if (action === 'discard') addPlanOptions(command);
    else command.option('--json', 'print a JSON object');
    command.action(async (...given: [string | undefined, string | undefined, string | undefined, DivergenceFlags]) => {
      const [cluster, member, id, flags] = given;
      const [isJson, isForced] = [flags.json === true, flags.force === true];
      await withSession(program, parts, async (session) => {
        const { divergence } = await import('./divergence.ts');
        return divergence(action, { cluster, member, id, isJson, isForced, isDryRun: flags.dryRun }, session);
      })();
    });
  }
};
