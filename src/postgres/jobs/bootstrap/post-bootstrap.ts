import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import type { WrittenConfiguration } from '../../access/conf/configuration-files.ts';
import { loginConninfo } from '../../access/sql/conninfo.ts';
import { JobFailure } from '../../access/base/job-failure.ts';
import { writePgpass } from '../../access/conf/pgpass.ts';
import { programFailure, runProgram } from '../../../system/run-program.ts';
import type { JobContext } from '../context/job-context.ts';
import { type ServerOutcome, withBootstrapServer } from './bootstrap-server.ts';
import { makeServerDirectories } from '../../access/programs/server-directories.ts';
import { finishStart } from '../server/start-server.ts';
import { createRolesOnline } from './create-roles.ts';

/**
 * Runs `post_bootstrap` against the new cluster, which has its configured addresses, pg_hba.conf and archiving. Clients can
 * connect from then on, so the roles are created over SQL and the server stays `running`. It is `stopped` if that fails.
 */
export async function postBootstrap(
  context: JobContext,
  written: WrittenConfiguration,
  words: readonly string[],
): Promise<ServerOutcome> {
  const args = [`--config-file=${written.confPath}`, ...written.commandLine];
  context.progress('starting the new cluster for post_bootstrap');
  await makeServerDirectories(context.options, written.directories, context.deadline);
  return withBootstrapServer(context, { args, notReady: POSTGRES_ERRORS.bootstrapStartFailed }, async (started) => {
    await run(context, words);
    try {
      await createRolesOnline(context, started.postmaster);
    } catch (error) {
      // For example, the program has changed the superuser's password. Single-user mode needs no login.
      context.options.note?.(
        `could not create the roles over SQL: ${reasonOf(error)}; restarting PostgreSQL to create them`,
        'WARNING',
      );
      return 'stopped';
    }
    await finishStart(context, started);
    return 'running';
  });
}

async function run(context: JobContext, words: readonly string[]): Promise<void> {
  const { options, binaries, deadline } = context;
  const { superuser, port, localHost: host, database } = options;
  const [program = '', ...args] = words;
  const passwordFile = join(options.stateDir, 'pgpass-bootstrap');
  context.progress('running post_bootstrap');
  try {
    await writePgpass(
      options,
      passwordFile,
      { host: host.startsWith('/') ? host : `${host},localhost`, port },
      superuser,
    );
    const result = await runProgram({
      program,
      args: [...args, loginConninfo(superuser, { dbname: database, host, port }, binaries.majorVersion)],
      inherits: true,
      env: {
        PGOPTIONS: '-c synchronous_commit=local -c statement_timeout=0',
        ...(superuser.password === undefined ? {} : { PGPASSFILE: passwordFile }),
      },
      runAs: options.runAs,
      deadline,
    });
    if (result.kind === 'exited' && result.code === 0) return;
    throw new JobFailure(POSTGRES_ERRORS.postBootstrapFailed({ detail: programFailure('post_bootstrap', result) }));
  } finally {
    await rm(passwordFile, { force: true });
  }
}
