// How a setting of a member's file is declared. The declarations themselves are in ../sections.
import { isRecord } from '../../core/basics/json-record.ts';
import type { SettingInfo } from '../../core/settings/declaration.ts';
import { isSecretPath } from '../../core/settings/mask.ts';
import type { Path } from '../finding.ts';
import { refuse, type Report, tolerate, warn } from '../report.ts';

/** When a change to a setting takes effect. */
export type Effect = 'reload' | 'PostgreSQL restart' | 'agent restart' | 'new cluster';

export interface LocalInfo extends SettingInfo {
  /** Environment variables, without the PATRONI_ or KORNAK_ prefix. If several are set, the last one listed wins. */
  readonly env?: string | readonly string[];
  /** Inherited from the section. The default is `reload`. */
  readonly effect?: Effect;
  readonly isRequired?: true;
  /** As in Patroni, an invalid value does not stop the agent, and the default is used. Never for a security setting. */
  readonly isLenient?: true;
  /** A setting of Patroni that has no meaning here. A warning gives this reason if it is set. */
  readonly unusedBecause?: string;
  /** Shown as the hint when the value is missing or invalid. */
  readonly example?: string;
  /** For keys of `postgresql` and of features. never: /config cannot set it. unprivileged: it cannot if the agent runs as root. */
  readonly fromEtcd?: 'never' | 'unprivileged';
  /** For keys of `postgresql`: a change is tested against PostgreSQL before it is applied. */
  readonly isTried?: true;
  /** The value, and everything below it, is masked wherever the settings are shown. */
  readonly isSecret?: true;
  /** Names a file that holds the value of the key without `_file`. See ../sources/secret-files.ts. */
  readonly isSecretFile?: true;
  readonly settings?: Readonly<Record<string, LocalInfo>>;
}

/** The path of a value, and the report that collects its problems. */
export interface Place {
  readonly path: Path;
  readonly report: Report;
}

export interface LocalSetting<Value> extends LocalInfo {
  /** The result is usable only if no error was added to the report. */
  readonly decode: (value: unknown, place: Place) => Value;
}

export type LocalSettings = Readonly<Record<string, LocalSetting<unknown>>>;

export type ValuesOf<Table extends LocalSettings> = {
  readonly [Field in keyof Table]: ReturnType<Table[Field]['decode']>;
};

/** What a declaration states. The value type supplies the rest. */
export type Declared = Omit<LocalInfo, 'types'>;

/** A value type. Call it to declare a setting, whose value may be undefined unless it is required or has a default. */
export interface Kind<Value> {
  (info: Declared & ({ readonly default: unknown } | { readonly isRequired: true })): LocalSetting<Value>;
  (info: Declared): LocalSetting<Value | undefined>;
}

/** Thrown by a parser. The message says what the value must be. */
export class InvalidValue extends Error {}

type Parser<Value> = (value: unknown, place: Place, info: LocalInfo) => Value;

/** Defines a value type. `parse` gets the written value or the default, and is not called if there is neither. */
export function kind<Value>(
  shape: Pick<LocalInfo, 'types' | 'unit' | 'choices' | 'isSecret'>,
  parse: Parser<Value>,
): Kind<Value> {
  const declare = (declared: Declared): LocalSetting<Value | undefined> => {
    const info = { ...shape, ...declared };
    const parseOrSkip = (value: unknown, place: Place): Value | undefined => {
      if (value === undefined && info.isRequired) throw new InvalidValue('is required');
      return value === undefined ? undefined : parse(value, place, info);
    };
    const decode = (written: unknown, place: Place): Value | undefined => {
      const isSet = !isUnset(written, info);
      if (!isSet && written === false && info.types.includes('text'))
        warn(place.report, 'ambiguousValue', {
          path: place.path,
          reason: 'is treated as not set',
          remedy: 'put it in quotes if it is text',
        });
      try {
        return parseOrSkip(isSet ? written : info.default, place);
      } catch (thrown) {
        if (!(thrown instanceof InvalidValue)) throw thrown;
        const hint = info.example === undefined ? {} : { remedy: `for example ${info.example}` };
        const reason = info.isLenient ? `${thrown.message}; ignored` : thrown.message;
        const mistake = isSet ? 'invalidValue' : 'missingKey';
        (info.isLenient ? tolerate : refuse)(place.report, mistake, { path: place.path, reason, ...hint });
        return info.isLenient && parseOrSkip(info.default, place);
      }
    };
    return { ...info, decode };
  };
  return declare as Kind<Value>;
}

/** Templates write "nothing" in many ways, and Patroni accepts them. For credentials, only empty text counts. */
function isUnset(value: unknown, { key, types, isRequired }: LocalInfo): boolean {
  if (value === undefined || value === null) return true;
  if (isRequired) return false;
  if (value === '' || isSecretPath([key])) return value === '';
  if (value === false) return !types.includes('boolean');
  return typeof value === 'object' && Object.keys(value).length === 0 && !(isRecord(value) && types.includes('map'));
}

export function below({ path, report }: Place, ...keys: readonly string[]): Place {
  return { path: [...path, ...keys], report };
}

interface SectionOptions<Table extends LocalSettings, Value> {
  /** Checks the values against each other and adds derived ones. Called only if every value is valid. */
  readonly finish: (values: ValuesOf<Table>, place: Place) => Value;
  /** Keys that are accepted and documented, but produce no value. */
  readonly ignored?: Readonly<Record<string, LocalInfo>>;
}

/** Defines a map with known keys. Declare it with `default: {}` to get the defaults of its keys when it is missing. */
export function section<Table extends LocalSettings, Value>(
  table: Table,
  { finish, ignored }: SectionOptions<Table, Value>,
): Kind<Value> {
  const declare = kind({ types: ['map'] }, (map, place) => {
    if (!isRecord(map)) throw new InvalidValue('must be a map');
    const before = place.report.findings.length;
    const values = Object.entries(table).map(([field, setting]) => {
      const names = [setting.key, ...(setting.aliases ?? [])];
      const key = names.find((name) => !isUnset(map[name], setting)) ?? setting.key;
      return [field, setting.decode(map[key], below(place, key))] as const;
    });
    for (const { key, unusedBecause } of [...Object.values(table), ...Object.values(ignored ?? {})])
      if (unusedBecause !== undefined && map[key])
        warn(place.report, 'ignoredSetting', { path: [...place.path, key], reason: `has no effect: ${unusedBecause}` });
    const isValid = place.report.findings.slice(before).every(({ severity }) => severity !== 'error');
    return isValid ? finish(Object.fromEntries(values) as ValuesOf<Table>, place) : undefined;
  });
  return ((info: Declared) => declare({ ...info, settings: { ...table, ...ignored } })) as Kind<Value>;
}

/** A section whose values are used as they are. */
export function plainSection<Table extends LocalSettings>(table: Table): Kind<ValuesOf<Table>> {
  return section(table, { finish: (values) => values });
}

/** Declares a setting of Patroni that has no meaning here. */
export function unused(because: string): Pick<LocalInfo, 'description' | 'unusedBecause'> {
  return { description: `Ignored with a warning: ${because}.`, unusedBecause: because };
}

/** Declares a member's override of a dynamic setting. It has no default: if it is unset, /config decides. */
export function overrideOf(dynamic: SettingInfo): Declared {
  const { key, default: _default, types: _types, ...info } = dynamic;
  return { ...info, key: key.slice(key.indexOf('.') + 1) };
}
