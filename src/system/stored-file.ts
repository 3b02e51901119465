// Reads and writes the JSON files that Kornak stores. Each is declared once, with its version, its schema, and what happens if it is
// damaged or newer. This module does not load zod, because the gate and the resumer must stay small.
import type { ZodType } from 'zod';
import { countField, recordFromJson } from '../core/layout/fields.ts';
import type { JsonRecord } from '../core/basics/json-record.ts';
import type { Problem } from '../errors/problem.ts';
import { Refusal } from './refusal.ts';
import { type FileOwner, readIfPresent, removeFile, replaceFile, writeFileIfChanged } from './write-file.ts';

interface Declaration<Value> {
  /** Change it only if earlier releases must not use the file. A new optional field needs none, if they may drop it when they write. */
  readonly version: number;
  /** `unversioned`: a release wrote the file without a version. `any version`: the version is not checked. */
  readonly alsoReads?: 'unversioned' | 'any version';
  /** A function returns undefined for an invalid record. */
  readonly schema: ZodType<Value> | ((record: JsonRecord) => Value | undefined);
  /**
   * For a damaged or newer file. `ignore` treats it as missing, and the next write replaces it. `throw` is for a caller that reports
   * the error and continues. An entry of the error catalog is thrown as a Refusal. No error quotes the file's contents.
   */
  readonly ifUnreadable: 'ignore' | 'throw' | ((file: Record<'path' | 'host' | 'detail', string>) => Problem);
  /** The default is compact JSON without a final newline. */
  readonly layout?: 'line' | 'indented';
  /** The default is 0600. */
  readonly mode?: number;
  /** A write replaces the file even if it is unchanged. */
  readonly alwaysWrites?: true;
}

type DeepReadonly<T> = T extends object ? { readonly [Key in keyof T]: DeepReadonly<T[Key]> } : T;
export type Contents<Value> = DeepReadonly<Omit<Value, 'version'>>;

export interface StoredFile<Value> {
  /** For text that the caller has read. Undefined text is a missing file. `path` and `host` are only for an error. */
  readonly parse: (text: string | undefined, path?: string, host?: string) => Value | undefined;
  readonly text: (value: Contents<Value>) => string;
  /** Undefined if the file is missing. An error of the file system is thrown, whatever `ifUnreadable` says. */
  readonly read: (path: string) => Promise<Value | undefined>;
  /** Writes atomically and durably. An undefined value deletes the file. */
  readonly write: (path: string, value: Contents<Value> | undefined, owner?: FileOwner) => Promise<void>;
}

export function storedFile<Value>(declaration: Declaration<Value>): StoredFile<Value> {
  const { version, alsoReads, schema, ifUnreadable, layout, mode = 0o600, alwaysWrites } = declaration;
  const decode = (record: JsonRecord): Value | undefined => {
    const found = record['version'] ?? (alsoReads === 'unversioned' ? version : undefined);
    if (found !== version && alsoReads !== 'any version') return undefined;
    return typeof schema === 'function' ? schema(record) : schema.safeParse(record).data;
  };
  const parse: StoredFile<Value>['parse'] = (text, path = 'the file', host = 'this host') => {
    const record = text === undefined ? undefined : recordFromJson(text);
    const value = record && decode(record);
    if (text === undefined || value !== undefined || ifUnreadable === 'ignore') return value;
    const isNewer = (countField(record ?? {}, 'version') ?? 0) > version;
    const detail = isNewer ? 'it is from a newer version of Kornak' : 'it is damaged';
    throw ifUnreadable === 'throw' ? new Error(detail) : new Refusal(ifUnreadable({ path, host, detail }));
  };
  const text: StoredFile<Value>['text'] = (value) =>
    JSON.stringify({ version, ...value }, null, layout === 'indented' ? 2 : 0) + (layout === undefined ? '' : '\n');
  return {
    parse,
    text,
    read: async (path) => parse(await readIfPresent(path), path),
    async write(path, value, owner) {
      if (value === undefined) await removeFile(path);
      else await (alwaysWrites ? replaceFile : writeFileIfChanged)({ path, mode, owner }, text(value));
    },
  };
}
