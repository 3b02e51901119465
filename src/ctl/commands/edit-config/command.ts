import { type CommandDefinition, withSession } from '../../command-definition.ts';
import { collect } from '../../shared-options.ts';

interface EditFlags {
  readonly quiet?: boolean;
  readonly set: readonly string[];
  readonly pg: readonly string[];
  readonly apply?: string;
  readonly replace?: string;
  readonly force?: boolean;
  readonly dryRun?: boolean;
  readonly trial: boolean;
}

export const editConfigCommand: CommandDefinition = (program, parts) => {
  program
    .command('edit-config [cluster]')
    .description('Change the dynamic configuration; in an editor where no change is given')
    .option('-q, --quiet', 'show no diff')
    .option('-s, --set <path=value>', 'set one value, or remove it with null; may be repeated', collect, [])
    .option('-p, --pg <parameter=value>', 'the same below postgresql.parameters', collect, [])
    .option('--apply <file>', 'merge a YAML file; - is stdin')
    .option('--replace <file>', 'take a YAML file instead of all; - is stdin')
    .option('--dry-run', 'show the diff and what a member makes of it, and write nothing')
    .option('--no-trial', 'write it without having a member try it; members still do before they use it')
    .option('--force', 'ask nothing')
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, flags: EditFlags) => {
        const { editConfig } = await import('./edit-config.ts');
        const pairs = [...flags.set, ...flags.pg.map((pair) => `postgresql.parameters.${pair.trimStart()}`)];
        const { apply: applyFile, replace: replaceFile } = flags;
        const [isQuiet, isForced] = [flags.quiet === true, flags.force === true];
        const [isDryRun, isUntried] = [flags.dryRun === true, !flags.trial];
        return editConfig({ cluster, isDryRun, isUntried, isQuiet, isForced, pairs, applyFile, replaceFile }, session);
      }),
    );
};
