// The request, the plan and the result of `kornakctl restore --table`.
import { z } from 'zod';
import type { Shape } from '../../client/endpoint.ts';
import { invalidOf } from '../route.ts';
import { RESTORE_REQUEST, usageError } from './request.ts';
import { RESTORE_PLAN } from './status.ts';

const NAME = z.string().regex(/^[^\0]+$/, 'must be a name');
const WHOLE_CLUSTER = ['inspect', 'overwrite', 'revive', 'take_over_archive'] as const;

export const TABLES_REQUEST = z
  .strictObject({
    /** The target, and the backups to use. */
    source: RESTORE_REQUEST,
    database: NAME,
    /** `as` names the copy. Without it, a table that is gone returns under its own name. With `is_gone`, it must be gone. */
    tables: z.array(z.strictObject({ name: NAME, as: NAME.optional(), is_gone: z.boolean().optional() })).min(1),
    /** Dropped views and keys to leave out, such as `view public.totals`. */
    exclude_objects: z.array(NAME).optional(),
  })
  .superRefine(({ source }, issues) => {
    const field = WHOLE_CLUSTER.find((name) => source[name] !== undefined);
    if (field !== undefined) issues.addIssue(`--${field.replaceAll('_', '-')} does not apply to --table`);
  });
export type TablesRequest = Readonly<z.output<typeof TABLES_REQUEST>>;

export function checkedTablesRequest(fields: object): TablesRequest {
  const { data, error } = TABLES_REQUEST.safeParse(fields);
  if (error !== undefined) throw usageError(invalidOf(error).detail);
  return data;
}

export const TABLES_PLAN = z.object({
  database: z.string(),
  /** The temporary copy of the cluster that the tables come from. */
  copy: RESTORE_PLAN,
  /** In the order of the request. Names are written as in SQL. */
  tables: z.array(
    z.object({
      table: z.string(),
      /** Null if the table returns under its own name. */
      as: z.string().nullable(),
      /** Its size now, with its partitions and indexes. Null if it is gone. */
      bytes: z.number().nullable(),
      /** A publication would include the copy. */
      is_unlogged: z.boolean(),
    }),
  ),
  /** How many further values the sequences of a table that is gone skip. */
  sequence_margin: z.number(),
  /** An estimate of the time until the temporary copy is open. It is the last drill's time, if there was one. */
  copy_ms: z.number(),
  is_from_drill: z.boolean(),
  /** An estimate of the further time for each GB of the tables. */
  load_ms_per_gb: z.number(),
  notes: z.array(z.string()),
});
export type TablesPlan = Shape<typeof TABLES_PLAN>;

export const TABLES_RESTORED = z.object({
  database: z.string(),
  /** Where recovery stopped, in PostgreSQL's words. */
  stopped: z.string(),
  tables: z.array(
    z.object({
      table: z.string(),
      /** Null if the table has returned under its own name. */
      as: z.string().nullable(),
      rows: z.number(),
      /** SQL that inserts the rows of the copy whose primary key the table lacks. */
      insert_missing: z.string().optional(),
    }),
  ),
  /** The views, keys and other objects that have returned with the tables. */
  dependents: z.array(z.string()),
  notes: z.array(z.string()),
});
export type TablesRestored = Shape<typeof TABLES_RESTORED>;
