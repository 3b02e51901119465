// Runs psql on this process's terminal or pipes.
import { type ChildProcess, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { type FileHandle, open, stat, unlink } from 'node:fs/promises';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import { isatty } from 'node:tty';
import { CTL_ERRORS } from '../../../../errors/ctl.ts';
import { PSQL_ERRORS } from '../../../../errors/ctl/psql.ts';
import { asAccount, type SystemAccount } from '../../../../system/as-account.ts';
import { Refusal } from '../../../../system/refusal.ts';
import { withRightsOf } from '../../../../system/system-account.ts';

interface PsqlRun {
  readonly program: string;
  readonly args: readonly string[];
  readonly account: SystemAccount | undefined;
  readonly env: NodeJS.ProcessEnv;
  /** The text of a password file. Unlike PGPASSWORD, it is not sent to another server after \connect. */
  readonly pgpass: string | undefined;
  /** The file to use as standard input. */
  readonly script: string | undefined;
}

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
/** A shell adds the number of the signal that ended a command. */
const SIGNALLED = 128;

/** Returns psql's exit code. */
export async function runPsql({ program, args, account, env, pgpass, script }: PsqlRun): Promise<number> {
  const input = script === undefined ? undefined : await openScript(script);
  const passwords = pgpass === undefined ? undefined : await namelessFile(pgpass, account);
  try {
    return await psqlExitCode(
      spawn(...asAccount(account, program, args), {
        cwd: await workingDirectory(account),
        env: { ...env, ...(passwords && { PGPASSFILE: '/dev/fd/3' }) },
        stdio: [input?.fd ?? 'inherit', 'inherit', 'inherit', passwords?.fd ?? 'ignore'],
      }),
    );
  } finally {
    await input?.close();
    await passwords?.close();
  }
}

function openScript(file: string): Promise<FileHandle> {
  return open(file).catch((error: unknown) => {
    throw new Refusal(CTL_ERRORS.fileUnreadable({ file, detail: String(error) }));
  });
}

/** Writes a private file that disappears when it is closed. It is in memory if possible, so a full disk does not matter. */
async function namelessFile(text: string, owner: SystemAccount | undefined): Promise<FileHandle> {
  const createIn = async (dir: string): Promise<FileHandle> => {
    const path = join(dir, `kornakctl-${randomUUID()}`);
    const created = await open(path, 'wx+', 0o600);
    await unlink(path);
    return created;
  };
  const file = await createIn('/dev/shm').catch(() => createIn(tmpdir()));
  if (owner !== undefined) await file.chown(owner.uid, owner.gid);
  await file.write(text, 0);
  return file;
}

/** The current directory, or else the account's home. psql warns if it cannot enter its directory, as with /root. */
function workingDirectory(account: SystemAccount | undefined): Promise<string> {
  return withRightsOf(account, async () => {
    for (const dir of [process.cwd(), account?.home ?? '/'])
      if (await stat(`${dir}/.`).catch(() => undefined)) return dir;
    return '/';
  });
}

/** Waits for psql, and passes signals on. Ctrl-C must cancel psql's query, and not end this process. */
function psqlExitCode(psql: ChildProcess): Promise<number> {
  const isInteractive = isatty(0) && isatty(1);
  const forward = (signal: NodeJS.Signals): void => {
    // A terminal sends Ctrl-C to psql itself.
    if (signal !== 'SIGINT' || !isInteractive) psql.kill(signal);
  };
  for (const signal of SIGNALS) process.on(signal, forward);
  return new Promise<number>((resolve, reject) => {
    psql.on('error', ({ message }) => reject(new Refusal(PSQL_ERRORS.cannotRunPsql({ detail: message }))));
    psql.on('exit', (code, signal) => resolve(code ?? SIGNALLED + constants.signals[signal ?? 'SIGKILL']));
  }).finally(() => {
    for (const signal of SIGNALS) process.off(signal, forward);
  });
}
