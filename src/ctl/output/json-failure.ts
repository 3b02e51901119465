import { KornakError } from '../../errors/kornak-error.ts';
import type { Problem } from '../../errors/problem.ts';
import type { Session } from '../session.ts';
import type { Terminal } from '../terminal/terminal.ts';

export function failureJson({ message, code, hint }: Problem): object {
  return { ok: false, error: message, code, hint };
}

/** With `--json`, a failure also prints an object. The error still reaches stderr and sets the exit code. */
export async function reportingFailure(
  terminal: Terminal,
  isJson: boolean,
  work: () => Promise<number>,
): Promise<number> {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof KornakError)) throw error;
    if (isJson) terminal.out(JSON.stringify(failureJson(error.problem)));
    throw error;
  }
}

type Run<Flags> = (cluster: string | undefined, flags: Flags, session: Session) => Promise<number>;

/** A command that reports its failure in the same way. */
export function withJsonFailure<Flags extends { readonly json?: boolean }>(run: Run<Flags>): Run<Flags> {
  return (cluster, flags, session) =>
    reportingFailure(session.terminal, flags.json === true, () => run(cluster, flags, session));
}
