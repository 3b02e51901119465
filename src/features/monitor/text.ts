// Formats values for a terminal. Query text, names and log lines come from other people, and must not control it.
import { oneLine } from '../../core/basics/one-line.ts';
import { Refusal } from '../../system/refusal.ts';

/** These reorder the text around them. */
const DIRECTION_MARKS = /[\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]/g;

/** One line, with escape sequences in place of control characters. */
export function plain(text: string): string {
  return oneLine(text).replaceAll(DIRECTION_MARKS, escaped);
}

/** Without line breaks and indentation, and at most `max` characters long. */
export function shortened(text: string, max: number): string {
  const characters = Array.from(text.replaceAll(/[ \t\r\n]+/g, ' ').trim());
  return characters.length <= max ? characters.join('') : `${characters.slice(0, max - 3).join('')}...`;
}

/** JSON.stringify leaves some characters that a terminal interprets. Escaping them does not change the value. */
export function plainJson(value: unknown): string {
  return JSON.stringify(value)
    .replaceAll(/[\u007f-\u009f\u2028\u2029]/g, escaped)
    .replaceAll(DIRECTION_MARKS, escaped);
}

function escaped(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}

/** An error message may quote a name or a server's response. */
export async function withPlainErrors<T>(work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    const { problem } = error;
    throw new Refusal({ ...problem, message: plain(problem.message), hint: plain(problem.hint) });
  }
}
