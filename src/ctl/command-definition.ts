import type { Command } from 'commander';
import type { Session } from './session.ts';
import type { Terminal } from './terminal/terminal.ts';

export interface GlobalOptions {
  readonly configFile?: string;
  /** With a cluster file: the node that runs the command. */
  readonly on?: string;
  readonly dcsUrl?: string;
  /** The older name of `dcsUrl`. */
  readonly dcs?: string;
  readonly insecure?: boolean;
  readonly strictExit?: boolean;
}

export interface ProgramParts {
  readonly terminal: Terminal;
  readonly ownVersion: () => string;
  readonly open: (options: GlobalOptions) => Promise<Session>;
  /** Called before the command runs if `--json` asks for a report of its outcome. */
  readonly onReport?: () => void;
  /** Called with the exit code of the command that ran. */
  readonly done: (exitCode: number) => void;
}

/**
 * Declares a command on `program`: its arguments, flags, help and action. The action loads the command's logic with `import()`,
 * because loading the libraries of all commands takes longer than running most of them.
 */
export type CommandDefinition = (program: Command, parts: ProgramParts) => void;

/** An action that opens a session from the global options, calls `run` and reports its exit code. */
export function withSession<Args extends unknown[]>(
  program: Command,
  { open, done }: ProgramParts,
  run: (session: Session, ...args: Args) => Promise<number>,
): (...args: Args) => Promise<void> {
  return async (...args) => {
    const session = await open(program.opts<GlobalOptions>());
    done(await run(session, ...args));
  };
}
