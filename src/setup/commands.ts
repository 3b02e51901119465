import type { Command } from 'commander';
import type { CommandDefinition } from '../ctl/command-definition.ts';
import type { InitOptions } from './adopt/init.ts';
import type { ApplyOptions } from './plan-and-apply.ts';
import { addPlanOptions } from '../ctl/plan-options.ts';
import { addRecover } from './recover/command.ts';
import type { ReplaceCaOptions } from './replace-ca.ts';
import type { UpdateOptions } from './update/update.ts';

type Flags = Omit<ApplyOptions, 'file'>;
type Context = Pick<Parameters<CommandDefinition>[1], 'terminal' | 'done'>;

function collect(value: string, others: readonly string[] | undefined): readonly string[] {
  return [...(others ?? []), value];
}

function withPlanOptions(command: Command): Command {
  return command
    .option('--local <host>', 'configure only this machine, which has that name in the file')
    .option(
      '--package <deb>',
      'the Kornak package for hosts that lack it (default: kornak_VERSION_ARCH.deb beside the file)',
    )
    .option('--verbose', 'also show the contents of new files');
}

function addInit(setup: Command, { terminal, done }: Context): void {
  setup
    .command('init [file]')
    .description('Write a commented cluster file (default: cluster.yml)')
    .option('--from <host>', 'describe the server or cluster that runs on [USER@]HOST, so that apply adopts it')
    .option('--name <cluster>', "with --from: the cluster's name (default: its scope, or main)")
    .option('--port <port>', 'with --from: the port of the server, if the host runs several')
    .option('--node <name=address>', 'with --from: a node to add; repeat it for each', collect)
    .action(async (file: string | undefined, { from, ...flags }: Partial<InitOptions>) => {
      if (from === undefined) {
        if (Object.keys(flags).length > 0) setup.error('error: --name, --port and --node need --from', { exitCode: 2 });
        const { writeSampleFile } = await import('./cluster-file/sample-file.ts');
        terminal.out(await writeSampleFile(file ?? 'cluster.yml'));
      } else {
        const { initFrom } = await import('./adopt/init.ts');
        await initFrom(file ?? 'cluster.yml', { ...flags, from }, terminal);
      }
      done(0);
    });
}

function addReplaceCa(setup: Command, { terminal, done }: Context): void {
  addPlanOptions(setup.command('replace-ca <file>'))
    .description('Make all hosts trust a new CA; then, with --finish, replace the certificates without an outage')
    .option('--finish', 'all clients have the new ca.crt: install the new certificates, and stop trusting the old CA')
    .option('--ca-cert <file>', 'use your own CA instead of creating one')
    .option('--ca-key <file>', 'the unencrypted key of your CA')
    .action(async (file: string, flags: Omit<ReplaceCaOptions, 'file'>) => {
      if ((flags.caCert === undefined) !== (flags.caKey === undefined))
        setup.error('error: --ca-cert and --ca-key must be used together', { exitCode: 2 });
      const { replaceCa } = await import('./replace-ca.ts');
      done(await replaceCa({ ...flags, file }, terminal));
    });
}

function withUpdateOptions(command: Command): Command {
  return addPlanOptions(command)
    .option('--reboot', 'also reboot each host')
    .option('--only <programs>', 'a list such as kornak,postgresql,etcd,haproxy,pgbouncer,keepalived,pgbackrest')
    .option(
      '--package <deb>',
      'the new Kornak package; repeat it for each architecture (default: as for apply, or from apt)',
      collect,
    )
    .option('--allow-downtime', 'also update a host that no other can replace, such as a single node');
}

const setupCommand: CommandDefinition = (program, { terminal, done }) => {
  const setup = program.command('setup').description('Install and change a whole cluster from one file');
  addInit(setup, { terminal, done });
  withPlanOptions(setup.command('plan <file>'))
    .description('Check the hosts, and show what apply would change')
    .action(async (file: string, flags: Flags) => {
      const { showPlan } = await import('./plan-and-apply.ts');
      done(await showPlan({ ...flags, file }, terminal));
    });
  withPlanOptions(setup.command('apply <file>'))
    .description('Show the plan, and carry it out over SSH')
    .option('--force', 'do not prompt')
    .option('--plan <id>', 'do not prompt, but refuse unless the plan still has this id')
    .option('--dry-run', 'only show the plan, like "setup plan"')
    .action(async (file: string, { dryRun, ...flags }: Flags & { readonly dryRun?: boolean }) => {
      const { apply, showPlan } = await import('./plan-and-apply.ts');
      done(await (dryRun === true ? showPlan : apply)({ ...flags, file }, terminal));
    });
  addReplaceCa(setup, { terminal, done });
  addRecover(setup, { terminal, done });
  withUpdateOptions(setup.command('update <file>'))
    .description('Install new versions of the programs, one host at a time')
    .action(async (file: string, flags: UpdateOptions) => {
      const { update } = await import('./update/update.ts');
      done(await update(file, flags, terminal));
    });
  setup
    .command('render <file>')
    .description("Write every host's files into a directory, without contacting a host")
    .requiredOption('--out <dir>', 'a new or empty directory')
    .action(async (file: string, { out }: { readonly out: string }) => {
      const { render } = await import('./render-command.ts');
      done(await render(file, out, terminal));
    });
};

export const SETUP_COMMANDS: readonly CommandDefinition[] = [setupCommand];
