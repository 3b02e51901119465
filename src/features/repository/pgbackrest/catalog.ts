// Reads which backups a repository contains.
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { atMost, type Deadline, isOver, pause } from '../../../system/deadline.ts';
import type { Contents } from '../coverage.ts';
import { allBackupsOf, type Backup, infoFromJson, type StanzaInfo } from './info.ts';
import type { Repository } from './repository.ts';
import { type PgBackRestRun, runPgBackRest } from './run.ts';
import { NOT_RETRIED, SILENCE, THROTTLED } from './failure.ts';

/** pgBackRest would retry an unreachable service for minutes. */
export const IMPATIENT = '--io-timeout=5';

/** For a service that has accepted the connection, but was silent for longer. */
const PATIENT = '--io-timeout=30';
/** The limit for one command that reads a few small files or one directory. A hung mount has no other timeout. */
const QUERY_MS = 120_000;
/** The pauses between the attempts of a pgBackRest that does not retry HTTP 429 itself. */
const THROTTLED_PAUSES_MS = [250, 500, 1_000, 2_000, 4_000, 8_000];
/** Only a backstop for a series of queries, which goes on for as long as each is answered. */
export const READING_MS = 3_600_000;

/** Runs a short command that is safe to repeat. It is repeated while the service throttles it. */
export async function query(repository: Repository, run: PgBackRestRun): Promise<string> {
  const deadline = atMost(run.deadline, QUERY_MS);
  for (const pauseMs of THROTTLED_PAUSES_MS) {
    try {
      const output = await patiently(repository, { ...run, deadline });
      if (run.command !== 'info' || !NOT_RETRIED.test(output)) return output;
    } catch (error) {
      if (!(error instanceof KornakError) || !NOT_RETRIED.test(error.problem.message)) throw error;
    }
    await pause(pauseMs, deadline);
  }
  return patiently(repository, { ...run, deadline });
}

/** If the repository is slow, runs the command once more with more patience. */
async function patiently(repository: Repository, run: PgBackRestRun): Promise<string> {
  const { deadline } = run;
  const attempt = (timeout: string): Promise<string> =>
    runPgBackRest(repository, { ...run, args: [timeout, ...(run.args ?? [])] });
  try {
    // `info` repeats each attempt several times, and reports a failure in its output.
    const output = await attempt(run.command === 'info' ? '--io-timeout=3' : IMPATIENT);
    if (!SILENCE.test(output) && !THROTTLED.test(output)) return output;
  } catch (error) {
    const isSlow = error instanceof KornakError && error.problem.code === BACKUP_ERRORS.repositorySlow.code;
    if (!isSlow || isOver(deadline)) throw error;
  }
  return attempt(PATIENT);
}

/** Throws KornakError if the stanza is missing or unreadable. */
export async function readInfo(repository: Repository, deadline: Deadline): Promise<StanzaInfo> {
  return infoFromJson(await query(repository, { command: 'info', args: ['--output=json'], deadline }), repository);
}

/** One backup with its tablespaces. */
export async function readBackup(repository: Repository, label: string, deadline: Deadline): Promise<Backup> {
  const text = await query(repository, { command: 'info', args: ['--output=json', `--set=${label}`], deadline });
  // pgBackRest reports a lost manifest like a missing stanza, so the stanza is read again to tell them apart.
  if (text.includes('"db":[]')) {
    await readInfo(repository, deadline);
    throw new KornakError(BACKUP_ERRORS.corrupt({ detail: `the manifest of backup ${label} cannot be read` }));
  }
  const info = infoFromJson(text, repository);
  const [backup] = allBackupsOf(info);
  if (backup === undefined) throw new KornakError(BACKUP_ERRORS.unknownBackup({ label }));
  return backup;
}

/** Like `readInfo`, and also finds the backups whose directory is gone. */
export async function readContents(repository: Repository, deadline: Deadline): Promise<Contents> {
  const info = await readInfo(repository, deadline);
  const text = await query(repository, { command: 'repo-ls', args: [`backup/${repository.stanza}`], deadline });
  const present = new Set(text.split('\n'));
  return {
    ...info,
    deleted: allBackupsOf(info)
      .map(({ label }) => label)
      .filter((label) => !present.has(label)),
  };
}
