// The bodies of dump requests. kornakctl and the REST API check them with the same schemas.
import { z } from 'zod';
import { DUMP_ERRORS } from '../../errors/features/dump.ts';
import { WrongUsage } from '../../system/refusal.ts';
import { invalidOf } from '../route.ts';

const TEXT = z.string().regex(/^\P{Cc}+$/u, 'must be text without control characters');

export const DUMP_REQUEST = z.object({ databases: z.array(TEXT).default([]) });

const RESTORE_FIELDS = z.strictObject({
  /** Exactly one of `dump` and `file` is set. */
  dump: TEXT.optional(),
  file: TEXT.optional(),
  /** The database in the dump. A table is restored into the database with this name. */
  database: TEXT.optional(),
  table: TEXT.optional(),
  as: TEXT.optional(),
  /** The user who gets an owner's access to the restored database. */
  owner: TEXT.optional(),
  /** With `owner`: an earlier staging copy with the name `as` is dropped once the new one is loaded. */
  replace: z.boolean().optional(),
  /** SQL that runs in the copy before it admits anyone. `file` is its name in messages. */
  mask: z.strictObject({ file: TEXT, sql: z.string() }).optional(),
  /** With `mask`: the copy keeps the original's large objects. */
  keep_large_objects: z.boolean().optional(),
  /** With `replace`: a masked copy may get unmasked data. */
  no_mask: z.boolean().optional(),
  roles: z.boolean().optional(),
  /** With `roles`: the dropped roles that return with their logins, passwords and memberships. */
  revive: z.array(TEXT).optional(),
  allow_administered: z.boolean().optional(),
  exclude_objects: z.array(TEXT).optional(),
});

export type DumpRestoreRequest = Readonly<z.infer<typeof RESTORE_FIELDS>>;

export const RESTORE_REQUEST = RESTORE_FIELDS.superRefine((request, issues) => {
  const message =
    conflictIn(request) ??
    ownerProblem(request) ??
    replaceProblem(request) ??
    maskProblem(request) ??
    newNameProblem(request);
  if (message !== undefined) issues.addIssue({ code: 'custom', message });
});

/** PostgreSQL would silently shorten a longer name. */
export const NAME_BYTES_MAX = 63;
const NOT_A_TABLE = 'is not a table name; put a name with dots or quotes in SQL quotes';

const NAME_PART = '"(?:[^"]|"")+"|[^".]+';
const TABLE_NAME = new RegExp(`^(?:(${NAME_PART})\\.)?(${NAME_PART})$`);

export function unquoted(name: string): string {
  return name.startsWith('"') ? name.slice(1, -1).replaceAll('""', '"') : name;
}

/** Removes the SQL quotes around the new name of a database. Any other quotes are part of the name. */
export function withPlainName(request: DumpRestoreRequest): DumpRestoreRequest {
  const { table, as = '' } = request;
  return table === undefined && /^"(?:[^"]|"")+"$/.test(as) ? { ...request, as: unquoted(as) } : request;
}

/** Splits the new name of a table, and removes SQL quotes. Unquoted text keeps its case. */
export function splitTableName(
  text: string,
  invalid = usageError,
): { readonly schema: string | undefined; readonly name: string } {
  const [, schema, name] = TABLE_NAME.exec(text) ?? [];
  if (name === undefined) throw invalid(`${text} ${NOT_A_TABLE}`);
  return { schema: schema && unquoted(schema), name: unquoted(name) };
}

export function usageError(reason: string): WrongUsage {
  return new WrongUsage(DUMP_ERRORS.usage({ reason }));
}

export function checkedRestore(body: object): DumpRestoreRequest {
  const { data, error } = RESTORE_REQUEST.safeParse(body);
  if (error !== undefined) throw usageError(invalidOf(error).detail);
  return data;
}

function replaceProblem(request: DumpRestoreRequest): string | undefined {
  const { replace, owner, file, database, as } = withPlainName(request);
  if (replace !== true) return undefined;
  if (owner === undefined || file !== undefined) return '--replace needs --owner, and does not apply to --file';
  return as === database ? '--replace cannot replace the original; give the copy another name with --as' : undefined;
}

function maskProblem(request: DumpRestoreRequest): string | undefined {
  const { mask, no_mask: isUnmasked, table, as } = request;
  if (mask === undefined) return request.keep_large_objects === true ? '--keep-large-objects needs --mask' : undefined;
  if (isUnmasked === true) return 'give either --mask or --no-mask';
  return as === undefined || table !== undefined ? '--mask needs --as, and does not apply to --table' : undefined;
}

function newNameProblem(request: DumpRestoreRequest): string | undefined {
  const { table, as } = withPlainName(request);
  if (as === undefined) return undefined;
  if (table !== undefined && !TABLE_NAME.test(as)) return `${as} ${NOT_A_TABLE}`;
  const bytes = Buffer.byteLength(table === undefined ? as : splitTableName(as).name);
  return bytes > NAME_BYTES_MAX ? `the new name is longer than ${NAME_BYTES_MAX} bytes` : undefined;
}

function ownerProblem({ owner, table, as }: DumpRestoreRequest): string | undefined {
  const isComplete = as !== undefined && table === undefined;
  return owner === undefined || isComplete ? undefined : '--owner needs --as, and does not apply to --table';
}

function conflictIn(request: DumpRestoreRequest): string | undefined {
  const { dump, file, database, table, roles } = request;
  if ((dump === undefined) === (file === undefined)) return 'give either --dump or --file';
  if (database === undefined && (table ?? dump) !== undefined) return '--database is required';
  if (request.revive !== undefined && roles !== true) return '--revive needs --roles';
  if (file === undefined) return undefined;
  if (roles === true) return '--roles does not apply to --file';
  return file.startsWith('/') ? undefined : 'the file must have an absolute path';
}
