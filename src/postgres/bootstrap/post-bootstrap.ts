import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { POSTGRES_ERRORS } from '../../errors/postgres.ts';
import type { WrittenConfiguration } from '../conf/configuration-files.ts';
import { loginConninfo } from '../sql/conninfo.ts';
import { JobFailure } from '../job-failure.ts';
import { writePgpass } from '../conf/pgpass.ts';
import { programFailure, runProgram } from '../../system/run-program.ts';
import type { JobContext } from '../jobs/job-context.ts';
import { withBootstrapServer } from '../control/bootstrap-server.ts';
import { makeServerDirectories } from '../control/server-directories.ts';

/** Runs `post_bootstrap` against the new cluster, which has its configured addresses, pg_hba.conf and archiving. */
export async function postBootstrap(
  context: JobContext,
  written: WrittenConfiguration,
  words: readonly string[],
): Promise<void> {
  // No standby exists yet, so a commit must not wait for one.
  const args = [`--config-file=${written.confPath}`, ...written.commandLine, '--synchronous_standby_names='];
  context.progress('starting the new cluster for post_bootstrap');
  await makeServerDirectories(context.options, written.directories, context.deadline);
  await withBootstrapServer(context, { args, notReady: POSTGRES_ERRORS.bootstrapStartFailed }, () =>
    run(context, words),
  );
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
