import { basename } from 'node:path';
import { type Command, CommanderError } from 'commander';
import { ownVersion } from '../client/own-version.ts';
import { reasonOf } from '../core/basics/thrown.ts';
import { declarationOf } from './add-command.ts';
import { usageProblem } from './base-program.ts';
import { hasOwnLetters, withGlobalsFirst } from './own-letters.ts';
import type { GlobalOptions, ProgramParts } from '../ctl/command-definition.ts';
import { RealTerminal } from '../ctl/terminal/real-terminal.ts';
import { Aborted } from '../ctl/terminal/terminal.ts';
import { Report } from '../ctl/output/report.ts';
import type { Session } from '../ctl/session.ts';
import type { Terminal } from '../ctl/terminal/terminal.ts';
import { formatProblem, type Problem } from '../errors/problem.ts';
import { CTL_ERRORS } from '../errors/ctl.ts';
import { KornakError } from '../errors/kornak-error.ts';

/** Runs a command for which -c names a cluster file. Returns its exit code, or undefined if it is to run here. */
type Forward = (file: string, command: Command) => Promise<number | undefined>;
/** Called before the command line is parsed. */
export type Forwarder = (program: Command, terminal: Terminal) => Forward;

/** Takes the place of a command's own action. */
class Forwarded extends CommanderError {}

/**
 * Runs kornakctl. Exit codes: 0 if the command did what was asked, 1 if it did not, 2 for wrong usage. Under the name patronictl, it
 * exits with 0 wherever Patroni's program does.
 */
export async function runCtl(
  argv: readonly string[],
  programOf: (parts: ProgramParts, name: string) => Command,
  forwarder: Forwarder,
): Promise<number> {
  const terminal = new RealTerminal();
  const isPatronictl = basename(process.argv[1] ?? '') === 'patronictl';
  let exitCode = 0;
  let report: Report | undefined;
  let unreachable: KornakError | undefined;
  const parts: ProgramParts = {
    terminal,
    ownVersion,
    async open(options) {
      if (unreachable !== undefined) throw unreachable;
      const session = await openSession(options, terminal);
      return { ...session, isPatronictl, callApi: report?.noting(session.callApi) ?? session.callApi };
    },
    onReport() {
      report = new Report(terminal);
    },
    done(code) {
      exitCode = code;
    },
  };
  const program = programOf(parts, isPatronictl ? 'patronictl' : 'kornakctl');
  if (!isPatronictl) program.setOptionValue('strictExit', true);
  program.enablePositionalOptions(hasOwnLetters(argv));
  const forward = forwarder(program, terminal);
  program.hook('preAction', async (_program, command) => {
    unreachable = await forwardIfRemote(program, command, forward);
  });
  try {
    await program.parseAsync(withGlobalsFirst(argv), { from: 'user' });
    report?.print(exitCode);
  } catch (error) {
    exitCode = exitCodeOf(error, terminal);
    if (!(error instanceof Forwarded)) report?.print(exitCode, commandProblem(error));
  } finally {
    await terminal.close();
  }
  return exitCode;
}

/** Throws Forwarded if the command has run on a node. Returns an error that the command reports itself. */
async function forwardIfRemote(program: Command, command: Command, forward: Forward): Promise<KornakError | undefined> {
  const { configFile, on } = program.opts<GlobalOptions>();
  const { namedClusterFile } = await import('./remote/named-cluster-file.ts');
  const file = namedClusterFile(configFile);
  try {
    const exitCode = file === undefined ? undefined : await forward(file, command);
    if (exitCode !== undefined) throw new Forwarded(exitCode, 'kornak.forwarded', 'the command ran on a node');
  } catch (error) {
    if (error instanceof KornakError && declarationOf(command).reportsUnreachable === true) return error;
    throw error;
  }
  if (on !== undefined) command.error('error: --on needs -c with a cluster file, and a command that runs on a node');
  return undefined;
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
  if (error instanceof Forwarded) return error.exitCode;
  // Commander has already printed its own errors.
  // Its code for wrong usage is 1. `check` sets 3, because 2 means "critical" to its callers.
  if (error instanceof CommanderError) return error.exitCode === 1 ? 2 : error.exitCode;
  if (error instanceof Aborted) terminal.talk('Aborted!');
  terminal.talk(formatProblem(commandProblem(error)));
  if (!(error instanceof KornakError) && error instanceof Error) terminal.talk(error.stack ?? '');
  return 1;
}

function commandProblem(error: unknown): Problem {
  if (error instanceof KornakError) return error.problem;
  if (error instanceof CommanderError) return usageProblem(error.message);
  return CTL_ERRORS.internal({ detail: reasonOf(error) });
}
