/** What a command says and asks. Results go to stdout, everything else to stderr. */
export interface Terminal {
  /** Nobody reads the results any more: whoever did has closed the pipe. */
  readonly isDeaf: boolean;
  out(line: string): void;
  /** A result that is there for people to see what they act on. */
  table(text: string): void;
  /** From now on results go there instead, and tables nowhere; undefined ends that. */
  divert(sink: ((line: string) => void) | undefined): void;
  talk(line: string): void;
  /** What is waited for, and which part of it (0 to 1) is done; undefined: nothing is. Seen on a terminal, after two seconds. */
  progress(what: string | undefined, part?: number): void;
  /** The answer, or `fallback` for an empty one. Throws Aborted where nobody answers. */
  ask(question: string, fallback?: string): Promise<string>;
  /** The same, and a terminal does not show what is typed. */
  askSecret(question: string): Promise<string>;
  /** Default No. */
  confirm(question: string): Promise<boolean>;
  /** A file, or stdin for `-`. Throws Refusal where it cannot be read. */
  read(file: string): Promise<string>;
  /** What somebody has made of the text with an editor. */
  edit(text: string, name: string): Promise<string>;
  /** Shows a diff, page by page and in colours where somebody looks on. */
  page(diff: string): Promise<void>;
  clear(): void;
  sleep(ms: number): Promise<void>;
  now(): Date;
}

/** A prompt got no answer. */
export class Aborted extends Error {}
