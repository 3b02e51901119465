import { type CommandDefinition, withSession } from '../../command-definition.ts';

interface DivergenceFlags {
  readonly json?: boolean;
  readonly force?: boolean;
}

const SUBCOMMANDS = [
  ['list', 'List what members have given up when they were rewound or cloned anew'],
  ['show', 'Show one of those records'],
  ['discard', 'Delete what is kept of one; what was held may then be given up'],
] as const;

export const divergenceCommand: CommandDefinition = (program, parts) => {
  const group = program.command('divergence').description('WAL and data that members gave up');
  for (const [action, description] of SUBCOMMANDS) {
    const command = group.command(`${action} [cluster] [member] [id]`).description(description);
    if (action === 'discard') command.option('--force', 'ask nothing');
    else command.option('--json', 'as one JSON object');
    command.action(async (...given: [string | undefined, string | undefined, string | undefined, DivergenceFlags]) => {
      const [cluster, member, id, flags] = given;
      const [isJson, isForced] = [flags.json === true, flags.force === true];
      await withSession(program, parts, async (session) => {
        const { divergence } = await import('./divergence.ts');
        return divergence(action, { cluster, member, id, isJson, isForced }, session);
      })();
    });
  }
};
