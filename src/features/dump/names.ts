import { NAME_BYTES_MAX, splitTableName, usageError } from './request.ts';

/** Such as 20240116T020000Z. */
export function compactTime(at: Date): string {
  return at.toISOString().replaceAll(/[-:]|\.\d+/g, '');
}

/** Shortens the name so that it fits with the suffix. */
export function withSuffix(name: string, suffix: string): string {
  const characters = Array.from(name);
  while (Buffer.byteLength(characters.join('') + suffix) > NAME_BYTES_MAX) characters.pop();
  return characters.join('') + suffix;
}

/** Needs no quotes in SQL if the original needs none. */
export function restoredName(original: string, at: Date): string {
  return withSuffix(original, `_restored_${compactTime(at).replace('T', '_').slice(0, -1)}`);
}

/** The name that `--as` gives to a table of this schema. */
export function newTableName(as: string, schema: string): string {
  const { schema: written = schema, name } = splitTableName(as);
  if (written === schema || written.toLowerCase() === schema) return name;
  throw usageError(
    `the table can only be restored into its own schema, ${schema}; move it afterwards with ALTER TABLE`,
  );
}

/** A file name for any database name. The index keeps it unique. */
export function dumpFileName(database: string, index: number): string {
  return `${index + 1}-${database.replaceAll(/[^\w-]/g, '_')}.dump`;
}
