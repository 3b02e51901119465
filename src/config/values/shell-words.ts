import { failed, type Result, succeeded } from '../../core/basics/result.ts';

const WORD_PART = /\s+|'([^']*)'|"((?:[^"\\]|\\[\s\S])*)"|\\([\s\S])|([^\s'"\\]+)/gy;

/**
 * Splits a command into words as Patroni does, with shell quotes and backslashes. Nothing is expanded, so `\$` in double quotes keeps
 * its backslash. A backslash at the end of a line continues the line. undefined: a quote is not closed.
 */
export function shellWords(text: string): readonly string[] | undefined {
  const words: string[] = [];
  let word: string | undefined;
  let end = 0;
  for (const match of text.matchAll(WORD_PART)) {
    const [whole, single, double, escaped, plain] = match;
    end = match.index + whole.length;
    if (escaped === '\n') continue;
    const part = single ?? double?.replaceAll(/\\(["\\])/g, '$1') ?? escaped ?? plain;
    if (part !== undefined) word = (word ?? '') + part;
    else if (word !== undefined) {
      words.push(word);
      word = undefined;
    }
  }
  if (end !== text.length) return undefined;
  return word === undefined ? words : [...words, word];
}

const COMMAND_LENGTH_MAX = 16_384;

/** The words of a configured command. */
export function commandWords(text: string): Result<readonly string[]> {
  if (text.length > COMMAND_LENGTH_MAX)
    return failed(`is longer than ${COMMAND_LENGTH_MAX} characters; put it in a script`);
  const words = shellWords(text);
  return words === undefined ? failed('has a quote that is not closed') : succeeded(words);
}
