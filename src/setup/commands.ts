import { commandGroup, subcommand, type FlagsOf, type InputOf } from '../ctl/command-definition.ts';
import type { Flags } from '../ctl/option-types.ts';
import { NO_PREPARE } from '../ctl/prepare-option.ts';
import { collect, FORCE, PLAN_OPTIONS } from '../ctl/shared-options.ts';
import type { Terminal } from '../ctl/terminal/terminal.ts';
import { unpairedCa } from '../features/admin/cli/tls/command.ts';
import { UPGRADE_CHOICES } from '../features/upgrade/commands.ts';
import { SECRET_KINDS } from './credentials/secret-kinds.ts';
import { drillCommand } from './drill/command.ts';
import { recoverCommand } from './recover/command.ts';
import { updateCommand } from './update/command.ts';
import { windowCommand } from './window/command.ts';

const INIT = {
  '--from <host>':
    'get the file and secrets of the cluster on [USER@]HOST back, or describe a server there for apply to adopt',
  '--port <port>': 'with --from: the port of the server, if the host runs several',
  '--name <cluster>': "the cluster's name (default: my-cluster; with --from, its scope or main)",
  '--node <machine>': {
    help: 'a database machine as [NAME=][USER@]HOST[/PRIVATE_IP], or with --from one to add as NAME=ADDRESS; repeat it for each',
    parse: collect,
  },
  '--etcd-host <machine>': answer('with two nodes: a third machine, which runs only etcd'),
  '--ssh-user <name>': answer('root, or an account that may use sudo without a password'),
  '--virtual-ip <address>': answer('applications connect to this free address', 'loadBalancer'),
  '--load-balancer <name>': answer('applications connect to this load balancer', 'localProxy'),
  '--local-proxy': answer('applications connect to a proxy on their own machine', 'virtualIp'),
  '--clients <networks>': { ...answer("where applications connect from (default: the nodes' /24)"), parse: collect },
  '--admins <networks>': { ...answer('operators and monitoring that the firewall admits, or none'), parse: collect },
  '--public-ports <ports>': { ...answer("other programs' TCP ports that stay public, or none"), parse: collect },
  '--no-firewall': answer('leave the firewall off', 'admins', 'publicPorts'),
  '--backup <repository>': answer('a shared directory, a URL, none, or TYPE[,KEY=VALUE]... for s3, azure, gcs or sftp'),
  '--alert <channel>': answer('none, or TYPE[,KEY=VALUE]... for slack, telegram, smtp, pagerduty or webhook'),
  '--maintenance-window <start>': answer('when the nodes update themselves, such as "Wed 05:00 UTC", or off'),
  '--pause-tolerance <time>': answer('how long a machine may pause without a failover, such as 5s (default: 0)'),
  '--move-in <source>': answer('the database that you will import: its URL without the password, its version, or none'),
};

const init = subcommand('init [file]', {
  summary: 'Write a cluster file',
  description: 'Write a cluster file (default: cluster.yml); in a terminal, ask for what the options do not say',
  examples: [
    '',
    '--from root@10.0.0.11',
    '--name shop --node 10.0.0.11,10.0.0.12,10.0.0.13 --backup gcs,bucket=shop --alert slack',
  ],
  similar: ['bootstrap', 'reinit'],
  placement: 'local',
  options: INIT,
  usageError: ({ from, port }) => from === undefined && port !== undefined && '--port needs --from',
}).runWithoutSession(async ({ file: path = 'cluster.yml', from, ...flags }, { terminal, command }) => {
  const isInteractive = process.stdin.isTTY && terminal.isOutputTerminal && !('json' in flags);
  if (from !== undefined) await (await import('./adopt/init.ts')).initFrom(path, { ...flags, from }, terminal);
  else if (isInteractive || flags.node !== undefined)
    await (await import('./init-command.ts')).initNew({ path, flags, isInteractive }, terminal);
  else if (command.options.some((it) => it.flags in INIT && command.getOptionValueSource(it.attributeName()) === 'cli'))
    command.error('error: these options need --node', { exitCode: 2 });
  else terminal.out(await (await import('./cluster-file/sample-file.ts')).writeSampleFile(path));
  return 0;
});

const OLDER_SECRETS = { '--allow-older-secrets': 'continue although the hosts were given newer secrets than you have' };
const OLDER_KORNAKCTL = {
  '--allow-older-kornakctl': "write this version's files and package although the hosts have a newer Kornak",
};

const PLANNING = {
  '--local <host>': 'configure only this machine, which has that name in the file',
  '--package <deb>':
    'the Kornak package for hosts that lack it or have one that is too old (default: kornak_VERSION_ARCH.deb beside the file)',
  '--from-backup': 'restore the cluster from its repository onto new machines; by default as a rehearsal',
  '--to-time <time>': 'with --from-backup: the time to restore (default: the end of the archive)',
  '--repo-time <time>': 'with --from-backup: read a bucket with versioning as it was at this time',
  '--take-over-archive': 'with --from-backup: confirm that the original is lost, and take its place',
  '--allow-older-file': 'continue although this checkout has not seen the file that was applied last',
  ...OLDER_SECRETS,
  ...OLDER_KORNAKCTL,
  ...UPGRADE_CHOICES,
  '--verbose': 'show every step, and the contents of new files',
};

const plan = subcommand('plan <file>', {
  summary: 'Check the hosts, and show what apply would change',
  examples: ['cluster.yml'],
  placement: 'local',
  options: { ...PLANNING, '--exit-code': { help: 'exit with code 3 if there are changes', conflicts: ['fromBackup'] } },
  usageError: rebuildError,
}).runWithoutSession((input, { terminal }) => planOrApply({ ...input, dryRun: true }, terminal));

const apply = subcommand('apply <file>', {
  summary: 'Show the plan, and carry it out over SSH',
  caution: {
    loss: `With --from-backup, the new cluster lacks the commits that were not archived, and those after --to-time.
      With --take-over-archive, its retention also applies to the original's backups.`,
    wayBack: `Rehearse without --take-over-archive first. After a takeover, the earlier backups are kept for seven
      days by default, so "kornakctl restore" can try another time.`,
  },
  examples: ['cluster.yml'],
  placement: 'local',
  options: {
    ...PLANNING,
    ...FORCE,
    '--plan <id>': 'do not prompt, but refuse unless the plan still has this id',
    '--dry-run': 'only show the plan, like "setup plan"',
    ...NO_PREPARE,
  },
  usageError: rebuildError,
}).runWithoutSession((input, { terminal }) => planOrApply(input, terminal));

const replaceCa = subcommand('replace-ca <file>', {
  summary: 'Make all hosts trust a new CA; then, with --finish, replace the certificates without an outage',
  examples: ['cluster.yml'],
  page: 'docs/operate/security.md#change-the-ca',
  placement: 'local',
  options: {
    ...PLAN_OPTIONS,
    '--finish': 'all clients have the new ca.crt: install the new certificates, and stop trusting the old CA',
    '--ca-cert <file>': 'use your own CA instead of creating one',
    '--ca-key <file>': 'the unencrypted key of your CA',
    ...OLDER_SECRETS,
    ...OLDER_KORNAKCTL,
  },
  usageError: unpairedCa,
}).runWithoutSession((input, { terminal }) =>
  usingSecrets(input.file, terminal, async () => (await import('./replace-ca.ts')).replaceCa(input, terminal)),
);

const replaceSecrets = subcommand('replace-secrets <file>', {
  summary: 'Replace the passwords and the CA of a cluster that setup made',
  description: "Replace the cluster's own passwords; then, with --finish, the CA and the users' passwords",
  examples: ['cluster.yml'],
  similar: ['secrets rotate'],
  page: 'docs/operate/secrets.md',
  placement: 'local',
  options: {
    ...PLAN_OPTIONS,
    '--finish': 'the applications have the new ca.crt, and are ready for their new passwords',
    '--only <kinds...>': { help: 'replace only these', choices: SECRET_KINDS },
    ...OLDER_KORNAKCTL,
  },
}).runWithoutSession((input, { terminal }) =>
  usingSecrets(input.file, terminal, async () =>
    (await import('./replace-secrets.ts')).replaceSecrets(input, terminal),
  ),
);

const syncSecrets = subcommand('sync-secrets <file>', {
  summary: 'Decrypt the shared secrets into their directory, and encrypt your changes, without contacting a host',
  examples: ['cluster.yml'],
  page: 'docs/operate/team.md',
  placement: 'local',
  options: {
    ...PLAN_OPTIONS,
    '--remove <name>': {
      help: 'delete this file of the secrets directory for everyone; repeat it for each',
      parse: collect,
    },
  },
}).runWithoutSession(async ({ file, ...flags }, { terminal }) =>
  (await import('./sync-secrets.ts')).syncSecrets(file, flags, terminal),
);

const render = subcommand('render <file>', {
  summary: "Write every host's files into a directory, without contacting a host",
  examples: ['cluster.yml --out ./hosts'],
  placement: 'local',
  options: { '--out <dir>': { help: 'a new or empty directory', isRequired: true } },
}).runWithoutSession(({ file, out }, { terminal }) =>
  usingSecrets(file, terminal, async () => (await import('./render-command.ts')).render(file, out, terminal)),
);

export const setupCommand = commandGroup('setup', {
  group: 'Install and upgrade',
  summary: 'Install or update a cluster; add or replace a machine',
  description: 'Install and change a whole cluster from one file',
  page: 'docs/install/install.md',
  ignoresGlobals: true,
  subcommands: [
    init,
    plan,
    apply,
    replaceCa,
    replaceSecrets,
    syncSecrets,
    recoverCommand,
    updateCommand,
    windowCommand,
    drillCommand,
    render,
  ],
});

export type InitFlags = Partial<Flags<typeof INIT>>;
export type ReplaceCaInput = InputOf<typeof replaceCa>;
export type ReplaceSecretsOptions = InputOf<typeof replaceSecrets>;
export type SyncFlags = FlagsOf<typeof syncSecrets>;

/** An answer of `setup init` that only a new cluster has. */
function answer(help: string, ...conflicts: readonly string[]) {
  return { help, conflicts: [...conflicts, 'from'] };
}

function rebuildError({
  fromBackup,
  toTime,
  repoTime,
  takeOverArchive,
  local,
}: Flags<typeof PLANNING>): string | false {
  if (fromBackup === true) return local !== undefined && '--from-backup cannot be used with --local';
  const isGiven = (toTime ?? repoTime ?? takeOverArchive) !== undefined;
  return isGiven && '--repo-time, --to-time and --take-over-archive need --from-backup';
}

async function usingSecrets(file: string, terminal: Terminal, run: () => Promise<number>): Promise<number> {
  return (await import('./sync-secrets.ts')).withSharingNotes(file, terminal, run);
}

function planOrApply(options: Omit<InputOf<typeof apply>, 'prepare'>, terminal: Terminal): Promise<number> {
  return usingSecrets(options.file, terminal, async () => {
    if (options.fromBackup === true) return (await import('./rebuild/rebuild.ts')).rebuild(options, terminal);
    const reconcile = await import('./reconcile/plan-and-apply.ts');
    return (options.dryRun === true ? reconcile.showPlan : reconcile.apply)(options, terminal);
  });
}
