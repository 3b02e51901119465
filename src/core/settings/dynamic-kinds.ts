// The value types of the dynamic configuration. As in Patroni, a stored invalid value causes a warning and the default is used.
import { booleanFromWord } from './boolean-word.ts';
import type { Setting, SettingInfo } from './declaration.ts';
import { durationMsFromText, integerFromText } from './quantity.ts';
import { cappedSeconds, note, type SettingReader, valueOf } from './read-settings.ts';

type Named = Pick<SettingInfo, 'key' | 'aliases' | 'description'>;

export interface NumberInfo extends Named, Pick<SettingInfo, 'unit'> {
  readonly default: number;
  readonly min: number;
}

export function flag(info: Named & { readonly default: boolean }): Setting<boolean> {
  const read = (reader: SettingReader, key: string): boolean => {
    const value = booleanFromWord(valueOf(reader, key) ?? info.default);
    if (value === undefined) note(reader, key, `must be true or false; ${String(info.default)} is used`);
    return value ?? info.default;
  };
  return { ...info, types: ['boolean'], read };
}

/** A flag for which "not set" differs from both true and false. */
export function optionalFlag(info: Named): Setting<boolean | undefined> {
  const read = (reader: SettingReader, key: string): boolean | undefined => {
    const given = valueOf(reader, key) ?? undefined;
    const value = given === undefined ? undefined : booleanFromWord(given);
    if (given !== undefined && value === undefined) note(reader, key, 'must be true or false; ignored');
    return value;
  };
  return { ...info, types: ['boolean'], read };
}

export function integer(info: NumberInfo): Setting<number> {
  const read = (reader: SettingReader, key: string): number => {
    const value = integerFromText(valueOf(reader, key) ?? info.default);
    if (value !== undefined && value >= info.min && Number.isSafeInteger(value)) return value;
    note(reader, key, `must be a whole number without unit, at least ${info.min}; ${info.default} is used`);
    return info.default;
  };
  return { ...info, types: ['integer'], read };
}

/** Whole seconds without a unit, decoded to milliseconds. */
export function seconds(info: NumberInfo): Setting<number> {
  const whole = integer(info);
  const read = (reader: SettingReader, key: string): number => {
    const given = [key, ...(info.aliases ?? [])].find((name) => valueOf(reader, name) !== undefined) ?? key;
    return cappedSeconds(reader, given, whole.read(reader, given, undefined)) * 1000;
  };
  return { ...whole, unit: 's', read };
}

/** Seconds, or text with a unit, decoded to milliseconds. A value below the minimum is raised to it. */
export function duration(info: NumberInfo): Setting<number> {
  const read = (reader: SettingReader, key: string): number => {
    const ms = durationMsFromText(valueOf(reader, key) ?? info.default);
    if (ms === undefined) {
      note(reader, key, `must be seconds or a duration such as 1500ms or 5s; ${info.default} s is used`);
      return info.default * 1000;
    }
    if (ms < info.min * 1000) note(reader, key, `is below the minimum of ${info.min} s; ${info.min} s is used`);
    return cappedSeconds(reader, key, Math.max(ms / 1000, info.min)) * 1000;
  };
  return { ...info, types: ['duration'], unit: 's', read };
}

/** A duration of zero or more, whose default is another setting. */
export function optionalDuration(info: Named): Setting<number | undefined> {
  const read = (reader: SettingReader, key: string): number | undefined => {
    const given = valueOf(reader, key) ?? undefined;
    const ms = durationMsFromText(given);
    if (ms !== undefined && ms >= 0) return cappedSeconds(reader, key, ms / 1000) * 1000;
    if (given !== undefined)
      note(reader, key, 'must be seconds or a duration such as 1500ms or 5s, at least 0; ignored');
    return undefined;
  };
  return { ...info, types: ['duration'], unit: 's', min: 0, read };
}

/** A non-empty list of lines, or undefined. */
export function lines(info: Named): Setting<readonly string[] | undefined> {
  const read = (reader: SettingReader, key: string): readonly string[] | undefined => {
    const value = valueOf(reader, key);
    if (value === undefined || value === null) return undefined;
    if (Array.isArray(value) && value.length > 0 && value.every((line): line is string => typeof line === 'string'))
      return value;
    note(reader, key, 'must be a list of lines, and not empty; ignored');
    return undefined;
  };
  return { ...info, types: ['lines'], read };
}
