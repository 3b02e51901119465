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
    .description('Change the dynamic configuration; opens an editor if no change is given')
    .option('-q, --quiet', 'do not show the diff')
    .option('-s, --set <path=value>', 'set one value, or remove it with null; may be repeated', collect, [])
    .option('-p, --pg <parameter=value>', 'like --set, for a key in postgresql.parameters', collect, [])
    .option('--apply <file>', 'merge a YAML file; - is stdin')
    .option('--replace <file>', 'replace the configuration with a YAML file; - is stdin')
    .option('--dry-run', 'show the diff and validate the change on a member, without writing it')
    .option('--no-trial', 'skip validation; members still validate the change before they apply it')
    .option('--force', 'do not prompt')
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, flags: EditFlags) => {
        const { editConfig } = await import('./edit-config.ts');
        const pairs = [...flags.set, ...flags.pg.map((pair) => `postgresql.parameters.${pair.trimStart()}`)];
        const { apply: applyFile, replace: replaceFile } = flags;
        const [isQuiet, isForced] = [flags.quiet === true, flags.force === true];
        const [isDryRun, skipsTrial] = [flags.dryRun === true, !flags.trial];
        return editConfig({ cluster, isDryRun, skipsTrial, isQuiet, isForced, pairs, applyFile, replaceFile }, session);
      }),
    );
};
