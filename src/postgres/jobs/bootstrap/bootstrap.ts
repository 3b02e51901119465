import { rm } from 'node:fs/promises';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import type { Job, JobFacts } from '../../../core/model/job.ts';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import { killDataWriters, runDataWriter } from '../context/copy-programs.ts';
import { walDirectory } from '../directories/clone-tablespaces.ts';
import { releaseKeptData } from '../directories/set-aside.ts';
import { clearStaleDirectories } from '../directories/stale-directories.ts';
import { createDataDirectory, forgetCreatedDirectory } from '../../access/data/prepare-directory.ts';
import { isEmptyDirectory } from '../../access/data/data-directory.ts';
import { JobFailure } from '../../access/base/job-failure.ts';
import { configDirOf } from '../../access/base/options.ts';
import { programFailure } from '../../../system/run-program.ts';
import type { WrittenConfiguration } from '../../access/conf/configuration-files.ts';
import { forgetSharedConfig } from '../../access/conf/shared-config-file.ts';
import { clearUnfinished, markUnfinished } from '../../access/data/unfinished-mark.ts';
import { readIfPresent, writeFileIfChanged } from '../../../system/write-file.ts';
import { postBootstrap } from './post-bootstrap.ts';
import { customBootstrap } from './custom-bootstrap.ts';
import { authOptions, withChecksums } from './initdb-defaults.ts';
import { createRoles } from './create-roles.ts';
import { assertStopped, type JobContext, tool } from '../context/job-context.ts';

type Bootstrap = Extract<Job, { kind: 'bootstrap' }>;

/** Creates a cluster with its roles and shuts it down cleanly. A server that was started for post_bootstrap keeps running. */
export async function bootstrap(context: JobContext, job: Bootstrap): Promise<JobFacts> {
  const { options } = context;
  assertStopped(context);
  await killDataWriters(context);
  await releaseKeptData(context);
  if (!(await isEmptyDirectory(options.dataDir))) {
    throw new JobFailure(POSTGRES_ERRORS.dataDirectoryNotEmpty({ dataDir: options.dataDir }));
  }
  const hasConfiguredHba = (options.pgHba ?? job.settings.pgHba ?? []).length > 0;
  await markUnfinished(options, 'bootstrap', { isByUserProgram: options.bootstrapMethod !== undefined });
  try {
    await (options.bootstrapMethod === undefined
      ? initdb(context, hasConfiguredHba)
      : customBootstrap(context, options.bootstrapMethod, job.settings));
  } catch (error) {
    await killDataWriters(context);
    // initdb removes its files when it fails. If it did, nothing is left unfinished.
    if (await isEmptyDirectory(options.dataDir)) await clearUnfinished(options);
    throw error;
  }
  await forgetCreatedDirectory(options);
  await forgetSharedConfig(options);
  const written = await context.configuration.write({ settings: job.settings, role: { kind: 'primary' }, isNew: true });
  if (!hasConfiguredHba && (options.bootstrapPgHba ?? []).length > 0) await appendHba(context);
  await createRolesAndRunProgram(context, written);
  await clearUnfinished(options);
  return {};
}

/** post_bootstrap runs before the replication and rewind roles exist, and may create them itself. */
async function createRolesAndRunProgram(context: JobContext, written: WrittenConfiguration): Promise<void> {
  const program = context.options.postBootstrap;
  context.progress('creating roles');
  if (program !== undefined) {
    await createRoles(context, 'superuser', written.confPath);
    if ((await postBootstrap(context, written, program)) === 'running') return;
  }
  await createRoles(context, 'all', written.confPath);
}

async function initdb(context: JobContext, hasConfiguredHba: boolean): Promise<void> {
  const { options } = context;
  // As in Patroni, bootstrap.pg_hba follows initdb's lines. Without a password, stricter lines would hide the file's own.
  const keepsTrust = options.superuser.password === undefined && (options.bootstrapPgHba ?? []).length > 0;
  const auth = hasConfiguredHba || keepsTrust ? [] : authOptions(options.initdbOptions, options, userInfo().username);
  if (auth === undefined) throw new JobFailure(POSTGRES_ERRORS.onlyTrustWorks());
  await createDataDirectory(options);
  await clearStaleDirectories(context, walDirectory(options.initdbOptions));
  context.progress('running initdb');
  const { username, password } = options.superuser;
  const passwordFile = join(options.stateDir, 'initdb-password');
  const args = [
    ...withChecksums(options.initdbOptions, context.binaries.majorVersion),
    ...auth,
    `--username=${username}`,
    `--pgdata=${options.dataDir}`,
  ];
  try {
    if (password !== undefined) {
      await writeFileIfChanged({ path: passwordFile, mode: 0o600, owner: options.runAs }, `${password.reveal()}\n`);
      args.push(`--pwfile=${passwordFile}`);
    }
    const result = await runDataWriter(context, { program: tool(context, 'initdb'), args });
    if (result.kind === 'exited' && result.code === 0) return;
    throw new JobFailure(
      POSTGRES_ERRORS.initdbFailed({ detail: programFailure('initdb', result), dataDir: options.dataDir }),
    );
  } finally {
    await rm(passwordFile, { force: true });
  }
}

async function appendHba({ options }: JobContext): Promise<void> {
  const path = join(configDirOf(options), 'pg_hba.conf');
  const text = (await readIfPresent(path)) ?? '';
  const lines = (options.bootstrapPgHba ?? []).join('\n');
  await writeFileIfChanged({ path, mode: 0o600, owner: options.runAs }, `${text}\n${lines}\n`);
}
