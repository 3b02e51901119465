// Validates the query parameters of REST requests.
import { MONITOR_ERRORS } from '../../errors/features/monitor.ts';
import { KornakError } from '../../errors/kornak-error.ts';

export type Parameters = Readonly<Record<string, string | undefined>>;

/** The caller's mistake, which gets status 400. */
export class InvalidParameter extends KornakError {
  constructor(name: string, value: string, expected: string) {
    super(MONITOR_ERRORS.invalidParameter({ name, value: JSON.stringify(value.slice(0, 100)), expected }));
  }
}

export function countParameter(parameters: Parameters, name: string, max: number): number | undefined {
  const text = parameters[name];
  if (text === undefined) return undefined;
  if (/^\d+$/.test(text) && Number(text) >= 1 && Number(text) <= max) return Number(text);
  throw new InvalidParameter(name, text, `a whole number from 1 to ${max}`);
}

export function choice<Word extends string>(name: string, text: string, choices: readonly Word[]): Word {
  const found = choices.find((each) => each === text);
  if (found === undefined) throw new InvalidParameter(name, text, `one of ${choices.join(', ')}`);
  return found;
}

/** A path with those parameters that have a value. */
export function withParameters(path: string, values: Readonly<Record<string, string | number | undefined>>): string {
  const given = Object.entries(values).flatMap(([name, value]) =>
    value === undefined ? [] : [`${name}=${encodeURIComponent(value)}`],
  );
  return given.length === 0 ? path : `${path}?${given.join('&')}`;
}
