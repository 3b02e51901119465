// A setting is declared once. Its decoder, TypeScript type, JSON Schema and reference entry all derive from the declaration.
import { readerBelow, type SettingReader } from './read-settings.ts';

export type ValueType = 'text' | 'integer' | 'duration' | 'boolean' | 'lines' | 'list' | 'map';

/** What users read about a setting. */
export interface SettingInfo {
  /** The key in the document. `section.key` for a key inside a section. */
  readonly key: string;
  /** Other accepted names for the key. */
  readonly aliases?: readonly string[];
  readonly description: string;
  readonly types: readonly ValueType[];
  /** The default as a user would write it, in `unit`. */
  readonly default?: unknown;
  readonly unit?: 's' | 'bytes';
  readonly min?: number;
  readonly max?: number;
  readonly choices?: readonly string[];
  /** The keys of a section. */
  readonly settings?: Readonly<Record<string, SettingInfo>>;
}

export interface Setting<Value, Earlier = unknown> extends SettingInfo {
  /** Decodes the value and reports problems to `reader`. `earlier` has the values of the settings declared above this one. */
  readonly read: (reader: SettingReader, key: string, earlier: Earlier) => Value;
}

/** Declarations, by the name of the field that holds the decoded value. */
export type Settings = Readonly<Record<string, Setting<unknown, never>>>;

export type ValuesOf<Table extends Settings> = { readonly [Field in keyof Table]: ReturnType<Table[Field]['read']> };

/** Decodes every setting of the table, in the order of declaration. */
export function readSettings<Table extends Settings>(
  table: Table & Readonly<Record<string, Setting<unknown, ValuesOf<Table>>>>,
  reader: SettingReader,
): ValuesOf<Table> {
  const sections = new Map<string, SettingReader>();
  // One reader per section, so that a section that is not a map is reported once.
  const sectionReader = (name: string): SettingReader => {
    const found = sections.get(name) ?? readerBelow(reader, name);
    sections.set(name, found);
    return found;
  };
  const values: Record<string, unknown> = {};
  for (const [field, { key, read }] of Object.entries<Settings[string]>(table)) {
    const dot = key.indexOf('.');
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the type of `table` checks what each decoder expects
    values[field] = read(dot < 0 ? reader : sectionReader(key.slice(0, dot)), key.slice(dot + 1), values as never);
  }
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the loop has set every field
  return values as ValuesOf<Table>;
}
