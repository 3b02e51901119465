import { isRecord } from '../../core/basics/json-record.ts';
import { withoutFinalBreaks } from '../../core/settings/parameter-text.ts';

/** Options for one of PostgreSQL's programs as the configuration lists them, turned into arguments. */
interface OptionList {
  readonly arguments: readonly string[];
  /** Why each unusable option was skipped. */
  readonly problems: readonly string[];
}

const NAME = /^[A-Za-z][A-Za-z0-9-]*$/;

/**
 * Reads `[data-checksums, {encoding: UTF8}]` or `{encoding: UTF8, data-checksums: true}`. `forbidden` are the options that the
 * agent sets itself.
 */
export function readOptionList(options: unknown, forbidden: readonly string[]): OptionList {
  const problems: string[] = [];
  const list: readonly unknown[] = Array.isArray(options) ? options : isRecord(options) ? [options] : [];
  if (typeof options !== 'object' && options !== undefined) problems.push('must be a list of options, or a map');
  const read = list.flatMap((item) => readItem(item, problems));
  const refused = read.filter(isForbidden);
  const accepted = read.filter((option) => !isForbidden(option));
  problems.push(...refused.map(({ name }) => `option ${name} is set by the agent itself`));
  return { arguments: accepted.map(argumentFor), problems };

  function isForbidden({ name }: Option): boolean {
    return forbidden.includes(name);
  }
}

interface Option {
  readonly name: string;
  readonly value: string | undefined;
}

function argumentFor({ name, value }: Option): string {
  return value === undefined ? `--${name}` : `--${name}=${value}`;
}

function readItem(item: unknown, problems: string[]): readonly Option[] {
  const pairs = isRecord(item) ? Object.entries(item) : typeof item === 'string' ? [splitPair(item.trim())] : [];
  if (!isRecord(item) && pairs.length === 0) problems.push('each option must be text, or a map of one key');
  return pairs.flatMap(([name, value]) => readPair(name, value, problems));
}

function splitPair(text: string): readonly [string, unknown] {
  const cut = text.indexOf('=');
  return cut < 0 ? [text, true] : [text.slice(0, cut), text.slice(cut + 1)];
}

function readPair(name: string, value: unknown, problems: string[]): readonly Option[] {
  if (!NAME.test(name)) {
    problems.push(`${JSON.stringify(name)} is not a valid option name; omit the leading dashes`);
    return [];
  }
  if (value === false || value === null) return [];
  if (value === true) return [{ name, value: undefined }];
  if (typeof value === 'string' || typeof value === 'number')
    return [{ name, value: unquoted(withoutFinalBreaks(String(value))) }];
  problems.push(`option ${name} must have a text value`);
  return [];
}

function unquoted(text: string): string {
  const match = /^(['"])([^'"]*)\1$/.exec(text);
  return match?.[2] ?? text;
}
