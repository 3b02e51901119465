// The value types of a member's file. An invalid value is an error: the agent does not start, or keeps its current configuration.
import { resolve } from 'node:path';
import { isRecord, type JsonRecord } from '../../core/basics/json-record.ts';
import { Redacted } from '../../core/model/redacted.ts';
import { booleanFromWord } from '../../core/settings/boolean-word.ts';
import { durationMsFromText, integerFromText } from '../../core/settings/quantity.ts';
import { refuse, warn } from '../report.ts';
import { type HostPort, splitHostPort } from '../values/address.ts';
import { commandWords } from '../values/shell-words.ts';
import { InvalidValue, type Kind, kind, type LocalInfo, type Place } from './declaration.ts';

/** YAML changes some unquoted values: 0123 becomes 83. So a number or boolean is not accepted as text. */
export function parseAnyText(value: unknown): string {
  if (typeof value === 'number' || typeof value === 'boolean') throw new InvalidValue('must be text; put it in quotes');
  if (typeof value !== 'string') throw new InvalidValue('must be text');
  if (value.startsWith('#FIXME')) throw new InvalidValue('is a placeholder; replace it with a real value');
  if (value.includes('\uFFFD')) throw new InvalidValue('is not valid UTF-8');
  return value;
}

/** A password or an HTTP user name. Patroni uses a number as YAML read it, so that is what an existing cluster has. */
export function parseCredential(value: unknown, { path, report }: Place): string {
  if (typeof value !== 'number') return parseAnyText(value);
  const reason = 'was read as a number, which can change it (0123 becomes 83)';
  warn(report, 'ambiguousValue', { path, reason, remedy: 'put it in quotes' });
  return String(value);
}

function singleLine(line: string): string {
  if (/[\r\n]/.test(line))
    throw new InvalidValue('must not contain a line break; a YAML block ends with one unless it starts with >- or |-');
  return line;
}

/** A name or a path, which may appear in etcd keys, connection strings and output. */
export function parseText(value: unknown): string {
  const line = singleLine(parseAnyText(value));
  if (line === '') throw new InvalidValue('must not be empty');
  if (/\p{Cc}/u.test(line)) throw new InvalidValue('must not contain a tab or another control character');
  return line;
}

export const text = kind({ types: ['text'] }, parseText);

/** Text in which whitespace at the ends has no meaning. */
export const trimmedText = kind({ types: ['text'] }, (value) => parseText(parseAnyText(value).trim()));

export const secret = kind(
  { types: ['text'], isSecret: true },
  (value, place) => new Redacted(parseCredential(value, place)),
);

/** A secret that goes into the pgpass file or a connection string. */
export const oneLineSecret = kind(
  { types: ['text'], isSecret: true },
  (value, place) => new Redacted(singleLine(parseCredential(value, place))),
);

/** Declares `KEY_file` for a secret. The loader reads the file, so the setting belongs among a section's `ignored` keys. */
export function fileOf({ key, env, effect }: LocalInfo): LocalInfo {
  return {
    key: `${key}_file`,
    types: ['text'],
    isSecretFile: true,
    ...(typeof env === 'string' && { env: `${env}_FILE` }),
    ...(effect && { effect }),
    description: `Absolute path of a file that contains ${key}. Use one of the two.`,
  };
}

/** Made absolute, because the agent and PostgreSQL have different working directories. */
export const absolutePath = kind({ types: ['text'] }, (value) => resolve(parseText(value)));

/** A program and its arguments, split like shell words. It runs without a shell. */
export const command = kind({ types: ['text'] }, (value) => {
  const words = commandWords(parseAnyText(value));
  if (words.kind === 'failed') throw new InvalidValue(words.why);
  return words.value.length === 0 ? undefined : words.value;
});

export const flag = kind({ types: ['boolean'] }, (value) => {
  const isOn = booleanFromWord(value);
  if (isOn === undefined) throw new InvalidValue('must be true or false');
  return isOn;
});

export const integer = kind({ types: ['integer'] }, (value, _, { min = 0, max }) => {
  const number = integerFromText(value);
  if (number !== undefined && number >= min && number <= (max ?? Number.MAX_SAFE_INTEGER)) return number;
  throw new InvalidValue(`must be a whole number${max === undefined ? `, at least ${min}` : ` from ${min} to ${max}`}`);
});

/** Seconds, or text with a unit, decoded to milliseconds. */
export const duration = kind({ types: ['duration'], unit: 's' }, (value, _, { min = 0, max = Infinity }) => {
  const ms = durationMsFromText(value);
  if (ms === undefined) throw new InvalidValue('must be seconds, or a duration such as 1500ms or 5s');
  if (ms < min * 1000) throw new InvalidValue(`must be at least ${min} s`);
  if (ms > max * 1000) throw new InvalidValue(`must be at most ${max} s`);
  return ms;
});

/** One of a few words, in any letter case. */
export function oneOf<const Word extends string>(...choices: readonly Word[]): Kind<Word> {
  return kind({ types: ['text'], choices }, (value) => {
    const found = choices.find(
      (word) => typeof value === 'string' && word.toLowerCase() === value.trim().toLowerCase(),
    );
    if (found !== undefined) return found;
    throw new InvalidValue(`must be ${choices.slice(0, -1).join(', ')} or ${choices.at(-1) ?? ''}`);
  });
}

/** `host:port`. The port is required unless there is a default. */
export function hostPort(defaultPort?: number): Kind<HostPort> {
  return kind({ types: ['text'] }, (value) => {
    const address = splitHostPort(parseAnyText(value), defaultPort);
    if (address === undefined) throw new InvalidValue('must be host:port, the port 1 to 65535');
    return address;
  });
}

/** An empty list counts as unset. */
export function parseLines(value: unknown, { path, report }: Place): readonly string[] | undefined {
  if (!Array.isArray(value)) throw new InvalidValue('must be a list of lines');
  const invalid = value.findIndex((line: unknown) => typeof line !== 'string');
  if (invalid >= 0) {
    const remedy = 'put it in quotes if it contains ": " or starts with #';
    refuse(report, 'invalidValue', { path: [...path, String(invalid)], reason: 'must be a line of text', remedy });
  }
  return invalid >= 0 || value.length === 0 ? undefined : (value as readonly string[]);
}

export const lines = kind({ types: ['lines'] }, parseLines);

export function parseMap(value: unknown): JsonRecord {
  if (!isRecord(value)) throw new InvalidValue('must be a map');
  return value;
}

/** A map whose keys the user chooses. */
export const freeMap = kind({ types: ['map'] }, parseMap);
