import { createInterface, type Interface } from 'node:readline';
import { createReadStream } from 'node:fs';
import { isatty } from 'node:tty';
import colours from 'picocolors';
import { oneLine, printable } from '../../core/basics/one-line.ts';
import { reasonOf } from '../../core/basics/thrown.ts';
import { decodeText, UnsupportedEncoding } from '../../system/decode-text.ts';
import { ProgressLine } from '../output/progress-line.ts';
import { Aborted } from './terminal.ts';
import { INPUT_BYTES_MAX, InputTooLarge, readInput } from '../../system/read-input.ts';
import { Refusal } from '../../system/refusal.ts';
import type { Terminal } from './terminal.ts';
import { edited, paged } from './user-programs.ts';
import { CTL_ERRORS } from '../../errors/ctl.ts';

const INVALID_ANSWERS_MAX = 10;
const STDIN = 'standard input';

/** stdin may be a pipe, because scripts answer prompts that way. */
export class RealTerminal implements Terminal {
  #lines: AsyncIterator<string> | undefined;
  #reader: Interface | undefined;
  #isOutputClosed = false;
  #sink: ((line: string) => void) | undefined;
  readonly #progress = new ProgressLine();

  constructor() {
    // The reader closed the pipe, as `head -1` does. The command still finishes its work.
    process.stdout.on('error', () => {
      this.#isOutputClosed = true;
    });
    // Likewise if the terminal is gone. There is nowhere left to report that.
    process.stderr.on('error', () => undefined);
  }

  get isOutputTerminal(): boolean {
    return process.stdout.isTTY && this.#sink === undefined;
  }

  get isInputTerminal(): boolean {
    return isatty(0);
  }

  get isOutputClosed(): boolean {
    return this.#isOutputClosed;
  }

  out(line: string): void {
    this.#progress.wipe();
    if (this.#sink === undefined) process.stdout.write(`${printable(line)}\n`);
    else this.#sink(line);
  }

  table(lines: string): void {
    if (this.#sink === undefined) this.out(lines);
  }

  divert(sink: ((line: string) => void) | undefined): void {
    this.#sink = sink;
  }

  talk(line: string): void {
    this.#progress.wipe();
    process.stderr.write(`${printable(line.replaceAll('\r\n', '\n'))}\n`);
  }

  progress(what: string | undefined, part?: number): void {
    this.#progress.set(what && oneLine(what), part);
  }

  async ask(question: string, fallback?: string): Promise<string> {
    const answer = (await this.#line(fallback === undefined ? question : `${question} [${fallback}]`)).trim();
    return answer === '' ? (fallback ?? '') : answer;
  }

  async askSecret(question: string): Promise<string> {
    if (!process.stdin.isTTY) return this.#line(question, process.stderr);
    // The reader of earlier answers would get the secret too, and return it as the next answer.
    this.#reader?.close();
    this.#reader = undefined;
    this.#lines = undefined;
    // A terminal-mode reader without an output stream does not echo the input.
    const reader = createInterface({ input: process.stdin, terminal: true });
    try {
      return await this.#line(question, process.stderr, reader[Symbol.asyncIterator]());
    } finally {
      reader.close();
      this.talk('');
    }
  }

  async confirm(question: string, details?: string): Promise<boolean> {
    for (let tries = 0; tries < INVALID_ANSWERS_MAX; tries += 1) {
      const answer = (await this.#line(`${question} [y/N]`)).trim().toLowerCase();
      if (['y', 'yes'].includes(answer)) return true;
      if (['', 'n', 'no'].includes(answer)) return false;
      if (answer === 'd' && details !== undefined) await this.page(details);
      else this.talk('Error: invalid input');
    }
    throw new Aborted(CTL_ERRORS.invalidAnswers());
  }

  async read(file: string): Promise<string> {
    try {
      if (file !== '-') return decodeText(await readInput(createReadStream(file), file), file);
      return decodeText(await this.#progress.without(() => readInput(process.stdin, STDIN)), STDIN);
    } catch (error) {
      if (error instanceof UnsupportedEncoding) throw error;
      if (error instanceof InputTooLarge) throw tooLarge(error);
      throw new Refusal(CTL_ERRORS.fileUnreadable({ file, detail: reasonOf(error) }));
    }
  }

  edit(before: string, name: string): Promise<string> {
    if (!process.stdin.isTTY) throw new Refusal(CTL_ERRORS.editorNeedsTerminal());
    return this.#progress.without(() => edited(before, name));
  }

  page(diff: string): Promise<void> {
    return this.#progress.without(() => {
      if (!this.isOutputTerminal || !paged(printable(diff).split('\n').map(coloured).join('\n'))) this.out(diff);
    });
  }

  clear(): void {
    if (process.stdout.isTTY) process.stdout.write('\u001B[H\u001B[2J\u001B[3J');
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      setTimeout(resolve, ms);
    });
  }

  now(): Date {
    return new Date();
  }

  /** Resolves when stdout is flushed. Output buffered for a slow reader would be lost on exit. */
  async close(): Promise<void> {
    this.#progress.close();
    this.#reader?.close();
    await new Promise((resolve) => process.stdout.write('', resolve));
  }

  #typed(): AsyncIterator<string> {
    this.#reader ??= answerReader();
    return (this.#lines ??= this.#reader[Symbol.asyncIterator]());
  }

  /** Prompts go to stdout, where scripts written for patronictl expect them, unless stdout is reserved for JSON. */
  #promptOutput(): NodeJS.WriteStream {
    return this.#sink === undefined ? process.stdout : process.stderr;
  }

  async #line(prompt: string, output = this.#promptOutput(), lines = this.#typed()): Promise<string> {
    const next = await this.#progress.without(() => {
      output.write(`${printable(prompt)}: `);
      return lines.next();
    });
    if (next.done !== true) return next.value;
    output.write('\n');
    throw new Aborted(CTL_ERRORS.noInput());
  }
}

function tooLarge({ message }: InputTooLarge): Refusal {
  return new Refusal(CTL_ERRORS.inputTooLarge({ detail: message }));
}

/** readline would keep collecting a line that never ends. */
function answerReader(): Interface {
  const reader = createInterface({ input: process.stdin, terminal: false });
  let bytes = 0;
  const count = (chunk: Buffer): void => {
    bytes = chunk.includes('\n') ? 0 : bytes + chunk.length;
    if (bytes > INPUT_BYTES_MAX) process.stdin.destroy(tooLarge(new InputTooLarge(`a line of ${STDIN}`)));
  };
  process.stdin.on('data', count);
  return reader.once('close', () => process.stdin.off('data', count));
}

function coloured(line: string): string {
  if (line.startsWith('@@')) return colours.cyan(line);
  if (line.startsWith('+')) return colours.green(line);
  return line.startsWith('-') ? colours.red(line) : line;
}
