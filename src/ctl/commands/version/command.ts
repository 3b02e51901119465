import type { CommandDefinition, GlobalOptions } from '../../command-definition.ts';

export const versionCommand: CommandDefinition = (program, { terminal, open, ownVersion, done }) => {
  program
    .command('version [cluster] [members...]')
    .description('Print the version of kornakctl, and those of the members if a cluster is given')
    .action(async (cluster: string | undefined, members: string[]) => {
      const { version } = await import('./version.ts');
      const opening = { terminal, open: () => open(program.opts<GlobalOptions>()) };
      done(await version({ own: ownVersion(), name: program.name(), cluster, members }, opening));
    });
};
