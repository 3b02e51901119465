import type { CommandDefinition, GlobalOptions } from '../../ctl/command-definition.ts';
import { dryRunOption } from '../../ctl/plan-options.ts';
import { collect } from '../../ctl/shared-options.ts';
import type { MigrateFlags } from './cli/migrate.ts';

const ETCD = ['--etcd3 <hosts>', 'the etcd v3 members, as HOST:PORT,HOST:PORT'] as const;
const KNOWN_ETCD = [ETCD[0], `${ETCD[1]}; the default is the etcd in the file`] as const;
const WITHOUT = [
  '--without <member>',
  'continue without a replica that is permanently shut down; may be repeated',
] as const;

const migrateCommand: CommandDefinition = (program, { terminal, done }) => {
  const action =
    (step: 'start' | 'config' | 'status' | 'finish' | 'abort') =>
    async (flags: MigrateFlags): Promise<void> => {
      const { STEPS } = await import('./cli/migrate.ts');
      await STEPS[step]({ ...program.opts<GlobalOptions>(), ...flags }, terminal);
      done(0);
    };
  const group = program
    .command('migrate')
    .description('Move a running Patroni cluster from etcd v2, Consul or another store to Kornak');
  group
    .command('start')
    .description('Pause Patroni, and copy its configuration and history to etcd v3')
    .requiredOption(...ETCD)
    .option('--dry-run', 'show the plan and change nothing')
    .option('--force', 'do not ask for confirmation')
    .action(action('start'));
  group
    .command('config')
    .description("Print this member's file for Kornak, with its comments and passwords")
    .requiredOption(...ETCD)
    .action(action('config'));
  group
    .command('status')
    .description('Show what is left to do on each member')
    .option(...KNOWN_ETCD)
    .option('--json', 'print a JSON object')
    .action(action('status'));
  group
    .command('finish')
    .description('Turn automatic failover on, once Kornak runs on every member')
    .option(...KNOWN_ETCD)
    .option(...WITHOUT, collect, [])
    .addOption(dryRunOption())
    .action(action('finish'));
  group
    .command('abort')
    .description('Resume Patroni on the old store, once it runs on every member again')
    .option(...KNOWN_ETCD)
    .option(...WITHOUT, collect, [])
    .addOption(dryRunOption())
    .action(action('abort'));
};

export const MIGRATE_COMMANDS: readonly CommandDefinition[] = [migrateCommand];
