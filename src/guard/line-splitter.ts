import { lineBytesMax } from './protocol.ts';

/** Splits a byte stream into lines, and buffers at most one incomplete line. */
export class LineSplitter {
  #rest = '';

  /** The lines that `chunk` completes. Undefined if a line is too long; the caller then closes the connection. */
  push(chunk: Buffer): readonly string[] | undefined {
    // latin1 maps one byte to one character, so a chunk can safely end inside a UTF-8 sequence.
    const lines = (this.#rest + chunk.toString('latin1')).split('\n');
    this.#rest = lines.pop() ?? '';
    if (this.#rest.length > lineBytesMax || lines.some((line) => line.length > lineBytesMax)) return undefined;
    return lines.filter((line) => line !== '').map((line) => Buffer.from(line, 'latin1').toString('utf8'));
  }
}
