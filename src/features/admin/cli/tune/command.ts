import { InvalidArgumentError, Option } from 'commander';
import { integerFromText } from '../../../../core/settings/quantity.ts';
import { type CommandDefinition, withSession } from '../../../../ctl/command-definition.ts';
import { formatOption, jsonOption } from '../../../../ctl/shared-options.ts';
import type { TuneFlags } from './tune.ts';

const MEMORY_MIN = 256 * 1024 ** 2;

export const tuneCommand: CommandDefinition = (program, parts) => {
  program
    .command('tune [cluster]')
    .description("Propose PostgreSQL settings for the members' hardware")
    .addOption(
      new Option('--workload <kind>', 'what the database mostly does')
        .choices(['oltp', 'mixed', 'analytics'])
        .default('oltp'),
    )
    .option('--memory <size>', 'use this RAM, such as 16GB, instead of the measured one', parseMemory)
    .option('--cores <number>', 'use this number of cores instead of the measured one', parseCores)
    .addOption(
      new Option('--storage <kind>', 'the kind of disks, which virtual machines do not reveal').choices(['ssd', 'hdd']),
    )
    .option('--apply', 'write the settings to the dynamic configuration')
    .addOption(new Option('--restart', 'apply, and run a rolling restart if one is needed').implies({ apply: true }))
    .addOption(
      new Option('--dry-run', 'only propose the settings, which is the default').conflicts(['apply', 'restart']),
    )
    .option('--force', 'do not prompt; restart only with --restart')
    .addOption(formatOption())
    .addOption(jsonOption().conflicts(['apply', 'restart']))
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, flags: TuneFlags) =>
        (await import('./tune.ts')).tune(cluster, flags, session),
      ),
    );
};

function parseMemory(text: string): number {
  const bytes = /\d\s*[MGT]B$/i.test(text) ? integerFromText(text.toUpperCase(), 'B') : undefined;
  if (bytes === undefined || bytes < MEMORY_MIN)
    throw new InvalidArgumentError('It must be at least 256MB, with the unit MB, GB or TB.');
  return bytes;
}

function parseCores(text: string): number {
  if (!/^[1-9]\d{0,3}$/.test(text) || Number(text) > 1024)
    throw new InvalidArgumentError('It must be a whole number from 1 to 1024.');
  return Number(text);
}
