// Starts an empty cluster with the settings under test, on its own socket, without TCP or archiving, and stops it at
// once.
import { statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { masked } from '../../../core/settings/mask.ts';
import { atMost, deadlineIn, poll } from '../../../system/deadline.ts';
import { killServer } from '../../access/processes/kill-server.ts';
import { programIn } from '../../access/base/options.ts';
import { programFailure, type ProgramResult, runProgram } from '../../../system/run-program.ts';
import { isReady } from '../../access/processes/server-phase.ts';
import { withConnection } from '../../access/sql/sql-connection.ts';
import { SqlFailure } from '../../access/base/sql-failure.ts';
import { exists, readIfPresent, removeFile } from '../../../system/write-file.ts';
import { PLAIN_LOG_ARGUMENTS, type TrialPlace } from './trial-place.ts';

export type ScratchOutcome = { readonly outcome: 'passed' | 'skipped' | 'refused'; readonly text: string };

/** Comes first in pg_hba.conf, so that the trial can always connect. */
export const SCRATCH_HBA = 'local all kornak trust';
const USER = 'kornak';
const PORT = 5432;
const START_S = 30;
const KILL_MS = 2_000;
const POLL_MS = 20;
/** Required free space. The cluster takes 40 MiB, often on the disk that holds the WAL. */
const ROOM_BYTES = 512 * 1024 * 1024;

function dataDirOf({ dir }: Pick<TrialPlace, 'dir'>): string {
  return join(dir, 'data');
}

/** Creates the scratch cluster once per trial. Returns the reason if it cannot. */
export async function makeScratch(place: TrialPlace): Promise<string | undefined> {
  const { dir, options, binaries, deadline } = place;
  if (await exists(join(dataDirOf(place), 'PG_VERSION'))) return undefined;
  const { bavail, bsize } = await statfs(dir);
  if (bavail * bsize < ROOM_BYTES) return `less than 512 MiB are free in ${dir}`;
  const args = ['--no-sync', '--encoding=UTF8', `--username=${USER}`, `--pgdata=${dataDirOf(place)}`];
  const result = await runProgram({
    program: programIn(binaries.dir, 'initdb', options),
    args,
    runAs: options.runAs,
    deadline,
  });
  return result.code === 0 ? undefined : programFailure('initdb', result);
}

/** Overrides the files, so that the scratch server touches nothing that the real one uses. */
export function isolatingArguments(place: TrialPlace): readonly string[] {
  return Object.entries({
    data_directory: dataDirOf(place),
    external_pid_file: join(place.dir, 'pid'),
    listen_addresses: '',
    port: PORT,
    unix_socket_directories: place.dir,
    cluster_name: 'trial',
    logging_collector: 'off',
    archive_command: '',
    huge_pages: 'off',
    fsync: 'off',
    ...(place.binaries.majorVersion >= 15 ? { archive_library: '' } : { stats_temp_directory: 'pg_stat_tmp' }),
  }).map(([name, value]) => `--${name}=${value}`);
}

/** Passes if the server starts and accepts a connection. */
export async function startScratch(
  place: TrialPlace,
  confPath: string,
  args: readonly string[],
): Promise<ScratchOutcome> {
  const { options, binaries } = place;
  const pidFile = join(dataDirOf(place), 'postmaster.pid');
  const deadline = atMost(place.deadline, START_S * 1000);
  const server = [
    programIn(binaries.dir, 'postgres', options),
    // The default place of other configuration files, such as pg_hosts.conf from version 19.
    '-D',
    dataDirOf(place),
    `--config-file=${confPath}`,
    ...args,
    ...PLAIN_LOG_ARGUMENTS,
  ];
  const stopping = new AbortController();
  let ended: ProgramResult | undefined;
  await removeFile(pidFile);
  // Runs under timeout(1), so that it exits even if the agent dies first.
  const running = runProgram({
    program: 'timeout',
    args: ['--signal=QUIT', String(2 * START_S), ...server],
    runAs: options.runAs,
    deadline: deadlineIn(deadline.clock, 2 * START_S * 1000, stopping.signal),
  }).then((result) => (ended = result));
  try {
    const look = async () => ended ?? (isReady(await readIfPresent(pidFile)) ? 'ready' : undefined);
    const found = await poll(look, POLL_MS, deadline);
    if (found === undefined) return { outcome: 'skipped', text: `the test server did not start within ${START_S} s` };
    return found === 'ready'
      ? await connectTo({ ...place, deadline })
      : { outcome: 'refused', text: startErrorOf(found.stderr) };
  } finally {
    stopping.abort();
    await running;
    await endScratch(place);
  }
}

export async function endScratch(place: TrialPlace): Promise<void> {
  await killServer(dataDirOf(place), undefined, deadlineIn(place.deadline.clock, KILL_MS));
}

async function connectTo({ dir, deadline }: TrialPlace): Promise<ScratchOutcome> {
  try {
    const where = { host: dir, port: PORT, database: 'postgres', login: { username: USER } };
    await withConnection(where, 'trial', deadline, (sql) => sql.query('SELECT 1', deadline));
    return { outcome: 'passed', text: '' };
  } catch (error) {
    const isAnswer = error instanceof SqlFailure && error.code !== undefined;
    return {
      outcome: isAnswer ? 'refused' : 'skipped',
      text: `the test server refuses connections: ${masked(reasonOf(error))}`,
    };
  }
}

/** The server's last messages on one line, with the trial's paths replaced by the names of the real files. */
export function startErrorOf(stderr: string): string {
  const output = stderr
    .split('\n')
    .filter((line) => line.trim() !== '' && !/starting PostgreSQL|listening on|is shut down|CONTEXT:/.test(line))
    .map((line) => line.replace(/^.*?\b(LOG|FATAL|ERROR|PANIC): +/, '').replaceAll(/\/[^\s"]*\/[0-9a-f]{8}-/g, ''));
  return masked(output.slice(-3).join('; '));
}
