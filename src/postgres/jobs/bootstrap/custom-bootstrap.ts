import { join } from 'node:path';
import type { ServerSettings } from '../../../core/model/job.ts';
import type { BootstrapMethod } from '../../../core/model/user-programs.ts';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import { runDataWriter, syncCopy } from '../context/copy-programs.ts';
import { JobFailure } from '../../access/base/job-failure.ts';
import { recoveryFiles } from '../../access/conf/pending-restore.ts';
import { confLine } from '../../access/conf/postgresql-conf.ts';
import { programFailure } from '../../../system/run-program.ts';
import { removeSignals } from '../../access/conf/signal-files.ts';
import { exists, removeFile, writeFileIfChanged } from '../../../system/write-file.ts';
import type { JobContext } from '../context/job-context.ts';
import { requiredControl } from '../context/required-control.ts';
import { withBootstrapServer } from './bootstrap-server.ts';
import { makeServerDirectories } from '../../access/programs/server-directories.ts';
import { leaveDataDirectoryToProgram, prepareFilledDirectory } from '../../access/data/prepare-directory.ts';
import { planRecovery, type RecoveryPlan } from './recovery-plan.ts';

const ARCHIVE_LIBRARY_SINCE = 15;

/** Creates the cluster with a user's program, recovers it to its target, and shuts it down cleanly. */
export async function customBootstrap(
  context: JobContext,
  method: BootstrapMethod,
  settings: ServerSettings,
): Promise<void> {
  const { options } = context;
  await leaveDataDirectoryToProgram(options);
  await runMethod(context, method);
  if (!(await exists(join(options.dataDir, 'global/pg_control'))))
    throw new JobFailure(POSTGRES_ERRORS.methodLeftNoCluster({ method: method.name, dataDir: options.dataDir }));
  await prepareFilledDirectory(options);
  const failure = await syncCopy(context);
  if (failure !== undefined) throw new JobFailure(failure);
  // Read first, because writing the member's configuration removes all recovery settings.
  const plan = planRecovery(method, await recoveryFiles(options));
  for (const text of plan.notes) options.note?.(text, plan.ignoresTarget ? 'WARNING' : 'INFO');
  await recover(context, plan, settings);
}

async function runMethod(context: JobContext, { name, words, extras, withParams }: BootstrapMethod): Promise<void> {
  const { options } = context;
  const [program = '', ...args] = words;
  const standard = withParams ? [`--scope=${options.scope}`, `--datadir=${options.dataDir}`] : [];
  context.progress(`running bootstrap method ${name}`);
  const all = [...args, ...standard, ...extras];
  const result = await runDataWriter(context, { program, args: all });
  if (result.kind !== 'exited' || result.code !== 0)
    throw new JobFailure(
      POSTGRES_ERRORS.bootstrapMethodFailed({
        method: name,
        detail: programFailure(`bootstrap method ${name}`, result),
      }),
    );
}

/** Recovers with the member's settings, on a server that no client can reach. */
async function recover(context: JobContext, plan: RecoveryPlan, settings: ServerSettings): Promise<void> {
  const { options, deadline } = context;
  const control = await requiredControl(context);
  const written = await context.configuration.write({
    settings,
    role: { kind: 'primary' },
    minimums: control.standbyMinimums,
    isNew: true,
  });
  const write = (path: string, text: string) => writeFileIfChanged({ path, mode: 0o600, owner: options.runAs }, text);
  // In a file, because restore_command and primary_conninfo may hold secrets.
  const lines = [...plan.settings].map(([name, text]) => confLine(name, text));
  const confPath = join(options.stateDir, 'bootstrap.conf');
  const hbaPath = join(options.stateDir, 'bootstrap-hba.conf');
  await write(confPath, `${[confLine('include', written.confPath), ...lines].join('\n')}\n`);
  await write(hbaPath, 'local all all reject\n');
  await removeSignals(options);
  await removeFile(join(options.dataDir, 'recovery.conf'));
  if (plan.signal !== undefined) await write(join(options.dataDir, plan.signal), '');
  await makeServerDirectories(options, written.directories, deadline);
  const args = [`--config-file=${confPath}`, ...written.commandLine, ...isolatingArguments(context, hbaPath)];
  context.progress('recovering the new cluster');
  try {
    await withBootstrapServer(context, { args, notReady: POSTGRES_ERRORS.bootstrapRecoveryFailed });
  } finally {
    for (const path of [confPath, hbaPath]) await removeFile(path);
  }
  await removeSignals(options);
}

/** On the command line, so that they override the restored postgresql.auto.conf. */
function isolatingArguments({ options, binaries }: JobContext, hbaPath: string): readonly string[] {
  return Object.entries({
    listen_addresses: '',
    unix_socket_directories: options.stateDir,
    unix_socket_permissions: '0700',
    hba_file: hbaPath,
    logging_collector: 'off',
    log_destination: 'stderr',
    // The new timeline's files are marked for archiving, and archived once the restore has succeeded.
    archive_command: '',
    ...(binaries.majorVersion >= ARCHIVE_LIBRARY_SINCE ? { archive_library: '' } : {}),
    synchronous_standby_names: '',
    // The server then reports that it is ready only after recovery has ended.
    hot_standby: 'off',
  }).map(([name, text]) => `--${name}=${text}`);
}
