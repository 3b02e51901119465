// Turns a catalog entry into the text, log level and error code of a ruling.
import type { Problem } from '../../../errors/problem.ts';
import type { Ruling } from './context.ts';

type Explanation = Pick<Ruling, 'why' | 'level' | 'problem'>;

export function asError(problem: Problem): Explanation {
  return { why: problem.message, level: 'ERROR', problem };
}

export function asWarning(problem: Problem): Explanation {
  return { why: problem.message, level: 'WARNING', problem };
}

/** For a ruling whose event already logs the problem. */
export function asDebug(problem: Problem): Explanation {
  return { why: problem.message, level: 'DEBUG', problem };
}

/** For places that hold only one string, such as the member key. */
export function withHint({ message, hint }: Problem): string {
  return `${message}; ${hint}`;
}
