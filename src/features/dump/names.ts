import { withSuffix } from '../admin/roles/steps.ts';
import { splitTableName, usageError } from './request.ts';

/** Such as 20240116T020000Z. */
export function compactTime(at: Date): string {
  return at.toISOString().replaceAll(/[-:]|\.\d+/g, '');
}

/** Needs no quotes in SQL if the original needs none. */
export function restoredName(original: string, at: Date): string {
  return withSuffix(original, `_restored_${compactTime(at).replace('T', '_').slice(0, -1)}`);
}

/** The name that `--as` gives to a table of this schema. */
export function newTableName(as: string, schema: string, invalid = usageError): string {
  const { schema: written = schema, name } = splitTableName(as, invalid);
  if (written === schema || written.toLowerCase() === schema) return name;
  throw invalid(`the table can only be restored into its own schema, ${schema}; move it afterwards with ALTER TABLE`);
}

/** A file name for any database name. The index keeps it unique. */
export function dumpFileName(database: string, index: number): string {
  return `${index + 1}-${database.replaceAll(/[^\w-]/g, '_')}.dump`;
}
