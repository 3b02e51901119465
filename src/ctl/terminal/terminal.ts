import { KornakError } from '../../errors/kornak-error.ts';

/** A command's output and prompts. Results and prompts are written to stdout, everything else to stderr. */
export interface Terminal {
  /** The reader of stdout has closed the pipe. */
  readonly isOutputClosed: boolean;
  /** Results go to a terminal, and not to a pipe, a file or a JSON document. */
  readonly isOutputTerminal: boolean;
  /** stdin is a terminal, which echoes what `read` gets from it. */
  readonly isInputTerminal: boolean;
  out(line: string): void;
  /** Prints a table that shows the user what the command acts on. `--json` omits it. */
  table(text: string): void;
  /** Sends results to `sink` and drops tables. Pass undefined to restore normal output. */
  divert(sink: ((line: string) => void) | undefined): void;
  talk(line: string): void;
  /**
   * Shows what the command is waiting for and the completed fraction (0 to 1), or nothing if undefined. A terminal shows
   * it after two seconds. Without one, it is printed after five seconds without other output.
   */
  progress(what: string | undefined, part?: number): void;
  /** Returns the answer, or `fallback` if it is empty. Throws Aborted at the end of input. */
  ask(question: string, fallback?: string): Promise<string>;
  /** Like `ask`, but without echo. */
  askSecret(question: string): Promise<string>;
  /** The default answer is no. The answer d shows `details` in a pager, and asks again. */
  confirm(question: string, details?: string): Promise<boolean>;
  /** Reads a file, or stdin for `-`. Throws Refusal if it cannot be read. */
  read(file: string): Promise<string>;
  /** Opens the text in the user's editor and returns the result. */
  edit(text: string, name: string): Promise<string>;
  /** Shows a diff, with a pager and colors if stdout is a terminal. */
  page(diff: string): Promise<void>;
  clear(): void;
  sleep(ms: number): Promise<void>;
  now(): Date;
}

/** A prompt got no answer. */
export class Aborted extends KornakError {}
