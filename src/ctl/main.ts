import { basename } from 'node:path';
import { CommanderError } from 'commander';
import { ownVersion } from './own-version.ts';
import { ctlProgram } from './cli.ts';
import type { GlobalOptions, ProgramParts } from './command-definition.ts';
import { RealTerminal } from './terminal/real-terminal.ts';
import { Aborted } from './terminal/terminal.ts';
import { Refusal } from '../system/refusal.ts';
import { Report } from './output/report.ts';
import type { Session } from './session.ts';
import type { Terminal } from './terminal/terminal.ts';

/** Runs kornakctl. 0: done, also where the REST API refused. 1: an error, or nobody answered a prompt. 2: wrong usage. */
export async function main(argv: readonly string[]): Promise<number> {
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
  const program = ctlProgram(parts, basename(process.argv[1] ?? '') === 'patronictl' ? 'patronictl' : 'kornakctl');
  // It has -c and -d of its own; after other commands they may stand for the global ones.
  program.enablePositionalOptions(argv.includes('query'));
  try {
    await program.parseAsync([...argv], { from: 'user' });
    report?.print(exitCode);
  } catch (error) {
    exitCode = exitCodeOf(error, terminal);
    report?.print(exitCode, error);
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
    import('./ctl-config.ts'),
    import('./real-session.ts'),
  ]);
  const options = { configFile, dcsUrl: dcs ?? dcsUrl, isInsecure: insecure === true };
  const config = await loadCtlConfig(options, process.env, (line) => terminal.talk(`Warning: ${line}`));
  return realSession(config, terminal, strictExit === true);
}

/** Says what there is to say, once. Throws on what is a mistake in the program. */
export function exitCodeOf(error: unknown, terminal: Terminal): number {
  if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : 2;
  if (error instanceof Aborted) {
    terminal.talk(error.message === '' ? 'Aborted!' : `Aborted! (${error.message})`);
    return 1;
  }
  if (error instanceof Refusal) {
    terminal.talk(`Error: ${error.message}`);
    return 1;
  }
  throw error;
}
