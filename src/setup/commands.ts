import { type Command, Option } from 'commander';
import { type CommandDefinition, withSession } from '../ctl/command-definition.ts';
import { noPrepareOption } from '../ctl/prepare-option.ts';
import type { InitOptions } from './adopt/init.ts';
import { addDrill } from './drill/command.ts';
import type { InitFlags } from './init-interview.ts';
import { addPlanOptions } from '../ctl/plan-options.ts';
import { addRecover } from './recover/command.ts';
import type { RebuildOptions } from './rebuild/rebuild.ts';
import type { ReplaceCaOptions } from './replace-ca.ts';
import type { ReplaceSecretsOptions } from './replace-secrets.ts';
import { SECRET_KINDS } from './credentials/secret-kinds.ts';
import type { SyncFlags } from './sync-secrets.ts';
import type { UpdateOptions } from './update/update.ts';
import { addWindow } from './window/command.ts';

type Flags = Omit<RebuildOptions, 'file'> & { readonly fromBackup?: boolean };
type Context = Pick<Parameters<CommandDefinition>[1], 'terminal' | 'done'>;

function collect(value: string, others: readonly string[] | undefined): readonly string[] {
  return [...(others ?? []), value];
}

function olderSecretsOption(): Option {
  return new Option('--allow-older-secrets', 'continue although the hosts were given newer secrets than you have');
}

function olderKornakctlOption(): Option {
  return new Option(
    '--allow-older-kornakctl',
    "write this version's files and package although the hosts have a newer Kornak",
  );
}

async function usingSecrets(file: string, terminal: Context['terminal'], run: () => Promise<number>): Promise<number> {
  return (await import('./sync-secrets.ts')).withSharingNotes(file, terminal, run);
}

function withPlanOptions(command: Command): Command {
  return command
    .option('--local <host>', 'configure only this machine, which has that name in the file')
    .option(
      '--package <deb>',
      'the Kornak package for hosts that lack it (default: kornak_VERSION_ARCH.deb beside the file)',
    )
    .option('--from-backup', 'restore the cluster from its repository onto new machines; by default as a rehearsal')
    .option('--to-time <time>', 'with --from-backup: the time to restore (default: the end of the archive)')
    .option('--repo-time <time>', 'with --from-backup: read a bucket with versioning as it was at this time')
    .option('--take-over-archive', 'with --from-backup: confirm that the original is lost, and take its place')
    .option('--allow-older-file', 'continue although this checkout has not seen the file that was applied last')
    .addOption(olderSecretsOption())
    .addOption(olderKornakctlOption())
    .option('--verbose', 'show every step, and the contents of new files')
    .hook('preAction', () => {
      const { fromBackup, toTime, repoTime, takeOverArchive, local } = command.opts<Flags>();
      if (!fromBackup && (toTime ?? repoTime ?? takeOverArchive) !== undefined)
        command.error('error: --repo-time, --to-time and --take-over-archive need --from-backup', { exitCode: 2 });
      if (fromBackup && local !== undefined)
        command.error('error: --from-backup cannot be used with --local', { exitCode: 2 });
    });
}

function planOrApply(options: RebuildOptions & Flags, terminal: Context['terminal']): Promise<number> {
  return usingSecrets(options.file, terminal, async () => {
    if (options.fromBackup === true) return (await import('./rebuild/rebuild.ts')).rebuild(options, terminal);
    const { apply, showPlan } = await import('./reconcile/plan-and-apply.ts');
    return (options.dryRun === true ? showPlan : apply)(options, terminal);
  });
}

/** `--from-backup` of release 0.4 runs these on a node. */
function addRebuildCalls(setup: Command, ...[program, parts]: Parameters<CommandDefinition>): void {
  setup.command('rebuild-source', { hidden: true }).action(async () => {
    const { answer, describeSource } = await import('./rebuild/on-node.ts');
    parts.done(await answer(parts.terminal, describeSource));
  });
  setup.command('rebuild-state', { hidden: true }).action(
    withSession(program, parts, async (session) => {
      const { answer, describeState } = await import('./rebuild/on-node.ts');
      return answer(session.terminal, (request) => describeState(request, session));
    }),
  );
}

/** The answers of `setup init` that only a new cluster has. */
function answerOptions(): readonly Option[] {
  return [
    new Option('--etcd-host <machine>', 'with two nodes: a third machine, which runs only etcd'),
    new Option('--ssh-user <name>', 'root, or an account that may use sudo without a password'),
    new Option('--virtual-ip <address>', 'applications connect to this free address').conflicts('loadBalancer'),
    new Option('--load-balancer <name>', 'applications connect to this load balancer').conflicts('localProxy'),
    new Option('--local-proxy', 'applications connect to a proxy on their own machine').conflicts('virtualIp'),
    new Option('--clients <networks>', "where applications connect from (default: the nodes' /24)").argParser(collect),
    new Option('--admins <networks>', 'operators and monitoring that the firewall admits, or none').argParser(collect),
    new Option('--public-ports <ports>', "other programs' TCP ports that stay public, or none").argParser(collect),
    new Option('--no-firewall', 'leave the firewall off').conflicts(['admins', 'publicPorts']),
    new Option(
      '--backup <repository>',
      'a shared directory, a URL, none, or TYPE[,KEY=VALUE]... for s3, azure, gcs or sftp',
    ),
    new Option('--alert <channel>', 'none, or TYPE[,KEY=VALUE]... for slack, telegram, smtp or webhook'),
    new Option('--maintenance-window <start>', 'when the nodes update themselves, such as "Wed 05:00 UTC", or off'),
    new Option('--pause-tolerance <time>', 'how long a machine may pause without a failover, such as 5s (default: 0)'),
    new Option(
      '--move-in <source>',
      'the database that you will import: its URL without the password, its version, or none',
    ),
  ];
}

function addInit(setup: Command, { terminal, done }: Context): void {
  const init = setup
    .command('init [file]')
    .description('Write a cluster file (default: cluster.yml); in a terminal, ask for what the options do not say')
    .option(
      '--from <host>',
      'get the file and secrets of the cluster on [USER@]HOST back, or describe a server there for apply to adopt',
    )
    .option('--port <port>', 'with --from: the port of the server, if the host runs several')
    .option('--name <cluster>', "the cluster's name (default: my-cluster; with --from, its scope or main)")
    .option(
      '--node <machine>',
      'a database machine as [NAME=][USER@]HOST[/PRIVATE_IP], or with --from one to add as NAME=ADDRESS; repeat it for each',
      collect,
    );
  for (const option of answerOptions()) init.addOption(option.conflicts('from'));
  // Options that all commands share, such as --json, are added later.
  const ownOptions = init.options.map((option) => option.attributeName());
  init.action(async (file: string | undefined, { from, ...flags }: Partial<InitOptions> & InitFlags) => {
    const path = file ?? 'cluster.yml';
    const isInteractive = process.stdin.isTTY && terminal.isOutputTerminal && !('json' in flags);
    if (from !== undefined) {
      const { initFrom } = await import('./adopt/init.ts');
      await initFrom(path, { ...flags, from }, terminal);
    } else if (flags.port !== undefined) {
      setup.error('error: --port needs --from', { exitCode: 2 });
    } else if (isInteractive || flags.node !== undefined) {
      const { initNew } = await import('./init-command.ts');
      await initNew({ path, flags, isInteractive }, terminal);
    } else {
      if (ownOptions.some((name) => init.getOptionValueSource(name) === 'cli'))
        setup.error('error: these options need --node', { exitCode: 2 });
      const { writeSampleFile } = await import('./cluster-file/sample-file.ts');
      terminal.out(await writeSampleFile(path));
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
    .addOption(olderSecretsOption())
    .addOption(olderKornakctlOption())
    .action(async (file: string, flags: Omit<ReplaceCaOptions, 'file'>) => {
      if ((flags.caCert === undefined) !== (flags.caKey === undefined))
        setup.error('error: --ca-cert and --ca-key must be used together', { exitCode: 2 });
      const { replaceCa } = await import('./replace-ca.ts');
      done(await usingSecrets(file, terminal, () => replaceCa({ ...flags, file }, terminal)));
    });
}

function addReplaceSecrets(setup: Command, { terminal, done }: Context): void {
  addPlanOptions(setup.command('replace-secrets <file>'))
    .description("Replace the cluster's own passwords; then, with --finish, the CA and the users' passwords")
    .option('--finish', 'the applications have the new ca.crt, and are ready for their new passwords')
    .addOption(new Option('--only <kinds...>', 'replace only these').choices(SECRET_KINDS))
    .addOption(olderKornakctlOption())
    .action(async (file: string, flags: Omit<ReplaceSecretsOptions, 'file'>) => {
      const { replaceSecrets } = await import('./replace-secrets.ts');
      done(await usingSecrets(file, terminal, () => replaceSecrets({ ...flags, file }, terminal)));
    });
}

function addSyncSecrets(setup: Command, { terminal, done }: Context): void {
  addPlanOptions(setup.command('sync-secrets <file>'))
    .description('Decrypt the shared secrets into their directory, and encrypt your changes, without contacting a host')
    .option('--remove <name>', 'delete this file of the secrets directory for everyone; repeat it for each', collect)
    .action(async (file: string, flags: SyncFlags) => {
      const { syncSecrets } = await import('./sync-secrets.ts');
      done(await syncSecrets(file, flags, terminal));
    });
}

function withUpdateOptions(command: Command): Command {
  return addPlanOptions(command)
    .addOption(
      new Option('--all', 'update every package, and restart or reboot where that is needed').conflicts('only'),
    )
    .option('--reboot', 'also reboot each host')
    .option('--only <programs>', 'a list such as kornak,postgresql,etcd,haproxy,pgbouncer,keepalived,pgbackrest')
    .option(
      '--package <deb>',
      'the new Kornak package; repeat it for each architecture (default: as for apply, or from apt)',
      collect,
    )
    .option('--allow-downtime', 'also update a host that no other can replace, such as a single node');
}

const setupCommand: CommandDefinition = (program, parts) => {
  const { terminal, done } = parts;
  const setup = program.command('setup').description('Install and change a whole cluster from one file');
  addInit(setup, { terminal, done });
  addRebuildCalls(setup, program, parts);
  withPlanOptions(setup.command('plan <file>'))
    .description('Check the hosts, and show what apply would change')
    .addOption(new Option('--exit-code', 'exit with code 3 if there are changes').conflicts('fromBackup'))
    .action(async (file: string, flags: Flags) => {
      done(await planOrApply({ ...flags, file, dryRun: true }, terminal));
    });
  withPlanOptions(setup.command('apply <file>'))
    .description('Show the plan, and carry it out over SSH')
    .option('--force', 'do not prompt')
    .option('--plan <id>', 'do not prompt, but refuse unless the plan still has this id')
    .option('--dry-run', 'only show the plan, like "setup plan"')
    .addOption(noPrepareOption())
    .action(async (file: string, flags: Flags) => {
      done(await planOrApply({ ...flags, file }, terminal));
    });
  addReplaceCa(setup, { terminal, done });
  addReplaceSecrets(setup, { terminal, done });
  addSyncSecrets(setup, { terminal, done });
  addRecover(setup, { terminal, done });
  withUpdateOptions(setup.command('update <file>'))
    .description('Install new versions of the programs, one host at a time')
    .addOption(noPrepareOption())
    .action(async (file: string, flags: UpdateOptions) => {
      const { update } = await import('./update/update.ts');
      done(await update(file, flags, terminal));
    });
  addWindow(setup, parts);
  addDrill(setup, program, parts);
  setup
    .command('render <file>')
    .description("Write every host's files into a directory, without contacting a host")
    .requiredOption('--out <dir>', 'a new or empty directory')
    .action(async (file: string, { out }: { readonly out: string }) => {
      const { render } = await import('./render-command.ts');
      done(await usingSecrets(file, terminal, () => render(file, out, terminal)));
    });
};

export const SETUP_COMMANDS: readonly CommandDefinition[] = [setupCommand];
