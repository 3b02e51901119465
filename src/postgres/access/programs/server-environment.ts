import { userEnvironment } from '../../../system/child-environment.ts';
import type { PostgresOptions } from '../base/options.ts';

/** The environment of the postmaster, which archive_command, restore_command and extensions inherit. */
export function serverEnvironment(
  own: Readonly<NodeJS.ProcessEnv>,
  { runAs, replication }: Pick<PostgresOptions, 'runAs' | 'replication'>,
): NodeJS.ProcessEnv {
  const { PG_MALLOC_ARENA_MAX: arenas, ...env } = userEnvironment(own, runAs);
  if (arenas !== undefined) env['MALLOC_ARENA_MAX'] = arenas;
  // libpq prefers PGPASSWORD to the password file, so any other value would lock the WAL receiver out.
  if (replication.password !== undefined && env['PGPASSWORD'] !== replication.password.reveal())
    delete env['PGPASSWORD'];
  return env;
}
