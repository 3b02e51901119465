// The value types of schedules.
import { Cron } from 'croner';
import { booleanFromWord } from '../../core/settings/boolean-word.ts';
import { InvalidValue, kind } from '../settings/declaration.ts';
import { parseText } from '../settings/kinds.ts';

/** A cron expression. `off` is decoded to undefined. */
export const cronExpression = kind({ types: ['text', 'boolean'] }, (value): string | undefined => {
  if (booleanFromWord(value) === false) return undefined;
  const expression = typeof value === 'string' ? value.trim() : '';
  if (!hasNextRun(expression)) throw new InvalidValue('must be a cron expression such as "0 1 * * 0", or off');
  return expression;
});

function hasNextRun(expression: string): boolean {
  // croner reads text with a colon as a single date.
  if (expression === '' || expression.includes(':')) return false;
  try {
    return new Cron(expression).nextRun() !== null;
  } catch {
    return false;
  }
}

export const timeZone = kind({ types: ['text'] }, (value) => {
  const name = parseText(value);
  if (name === 'UTC') return name;
  try {
    return new Intl.DateTimeFormat('en', { timeZone: name }).resolvedOptions().timeZone;
  } catch {
    throw new InvalidValue('must be a time zone name such as UTC or Europe/Berlin');
  }
});
