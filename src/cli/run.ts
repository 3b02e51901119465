import { basename } from 'node:path';
import { type Command, CommanderError } from 'commander';
import { ownVersion } from '../client/own-version.ts';
import { usageProblem } from './base-program.ts';
import type { GlobalOptions, ProgramParts } from '../ctl/command-definition.ts';
import { RealTerminal } from '../ctl/terminal/real-terminal.ts';
import { Aborted } from '../ctl/terminal/terminal.ts';
import { Report } from '../ctl/output/report.ts';
import type { Session } from '../ctl/session.ts';
import type { Terminal } from '../ctl/terminal/terminal.ts';
import { formatProblem, type Problem } from '../errors/problem.ts';
import { CTL_ERRORS } from '../errors/ctl.ts';
import { KornakError } from '../errors/kornak-error.ts';

/**
 * Runs kornakctl. Exit codes: 0 for success (also if the REST API refused), 1 for an error or an unanswered prompt, 2
 * for wrong usage.
 */
export async function runCtl(
  argv: readonly string[],
  programOf: (parts: ProgramParts, name: string) => Command,
): Promise<number> {
  const terminal = new RealTerminal();
  let exitCode = 0;
  let report: Report | undefined;
  const parts: ProgramParts = {
    terminal,
    ownVersion,
    async open(options) {
      const session = await openSession(options, terminal);
      return { ...session, callApi: report?.noting(session.callApi) ?? session.callApi };
    },
    onReport() {
      report = new Report(terminal);
    },
    done(code) {
      exitCode = code;
    },
  };
  const program = programOf(parts, basename(process.argv[1] ?? '') === 'patronictl' ? 'patronictl' : 'kornakctl');
  // query has its own -c and -d. After any other command, they are the global options.
  program.enablePositionalOptions(argv.includes('query'));
  try {
    await program.parseAsync([...argv], { from: 'user' });
    report?.print(exitCode);
  } catch (error) {
    exitCode = exitCodeOf(error, terminal);
    report?.print(exitCode, problemOf(error));
  } finally {
    await terminal.close();
  }
  return exitCode;
}

async function openSession(
  { configFile, dcsUrl, dcs, insecure, strictExit }: GlobalOptions,
  terminal: Terminal,
): Promise<Session> {
  const [{ loadCtlConfig }, { realSession }] = await Promise.all([
    import('../client/ctl-config.ts'),
    import('../ctl/real-session.ts'),
  ]);
  const options = { configFile, dcsUrl: dcs ?? dcsUrl, isInsecure: insecure === true };
  const config = await loadCtlConfig(options, process.env, (line) => terminal.talk(`Warning: ${line}`));
  return realSession(config, terminal, strictExit === true);
}

/** Prints the error once and returns the exit code. */
export function exitCodeOf(error: unknown, terminal: Terminal): number {
  // Commander has already printed its own errors.
  // Its code for wrong usage is 1. `check` sets 3, because 2 means "critical" to its callers.
  if (error instanceof CommanderError) return error.exitCode === 1 ? 2 : error.exitCode;
  if (error instanceof Aborted) terminal.talk('Aborted!');
  terminal.talk(formatProblem(problemOf(error)));
  if (!(error instanceof KornakError) && error instanceof Error) terminal.talk(error.stack ?? '');
  return 1;
}

function problemOf(error: unknown): Problem {
  if (error instanceof KornakError) return error.problem;
  if (error instanceof CommanderError) return usageProblem(error.message);
  return CTL_ERRORS.internal({ detail: error instanceof Error ? error.message : String(error) });
}
