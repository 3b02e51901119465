// What the questions of `kornakctl setup init` share.
import { InvalidValue } from '../config/settings/declaration.ts';
import type { JsonRecord } from '../core/basics/json-record.ts';
import type { InitFlags } from './commands.ts';

export interface Interview {
  readonly flags: InitFlags;
  /** The sections from the earlier answers. */
  readonly file: JsonRecord;
  readonly isInteractive: boolean;
  /** Without a terminal, the answer is `fallback`, or empty. */
  readonly ask: (question: string, fallback?: string) => Promise<string>;
  /** Like `ask`, without showing the answer. */
  readonly askHidden: (question: string) => Promise<string>;
  /** In a terminal, explains a mistake and repeats only these questions. */
  readonly untilValid: <T>(questions: () => Promise<T>) => Promise<T>;
  /** Says how an answer was understood. */
  readonly note: (text: string) => void;
  /** Turns a path from the current directory into one from the cluster file. */
  readonly pathInFile: (path: string) => string;
  /** Gets a secret unless it is stored. With `isFile`, the answer is the path of a file that holds it. */
  readonly askSecret: (
    name: string,
    question: string,
    isFile: boolean,
    checked: (value: string) => string,
  ) => Promise<void>;
}

export interface Topic {
  readonly title: string;
  readonly flags: readonly (keyof InitFlags)[];
  /** Throws InvalidValue. */
  readonly sections: (interview: Interview) => Promise<JsonRecord>;
}

export function required(answer: string, what: string): string {
  if (answer === '') throw new InvalidValue(`${what} is required`);
  return answer;
}
