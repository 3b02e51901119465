// The responses of the dump feature. Times are ISO 8601 in UTC.
import { z } from 'zod';
import type { Shape } from '../../client/endpoint.ts';
import { LAST_DUMP } from '../health/facts/last-dump.ts';

/** A null role is PUBLIC. */
const DATABASE_GRANT = z.object({ role: z.string().nullable(), privilege: z.string() });
export type DatabaseGrant = Shape<typeof DATABASE_GRANT>;

const DUMPED_DATABASE = z.object({
  name: z.string(),
  /** In the dump's directory, in pg_dump's custom format. */
  file: z.string(),
  bytes: z.number(),
  owner: z.string(),
  /** The encoding and locale, as options of CREATE DATABASE. */
  options: z.record(z.string(), z.string()),
  /** Dumps from before Kornak 0.9 have neither field. */
  oid: z.string().optional(),
  grants: z.array(DATABASE_GRANT).optional(),
});
export type DumpedDatabase = Shape<typeof DUMPED_DATABASE>;

/** Also the contents of manifest.json, with `version: 1`. */
export const DUMP = z
  .object({
    /** The start time, such as 20240116T020000Z. */
    id: z.string(),
    member: z.string(),
    /** PostgreSQL's system identifier. Dumps from before Kornak 0.9 lack it. */
    system_id: z.string().optional(),
    started_at: z.string(),
    finished_at: z.string(),
    databases: z.array(DUMPED_DATABASE),
  })
  .meta({ id: 'Dump' });
export type Dump = Shape<typeof DUMP>;

export const DUMP_LISTING = z.object({
  directory: z.string(),
  /** Oldest first. */
  dumps: z.array(DUMP),
});
export type DumpListing = Shape<typeof DUMP_LISTING>;

/** Starts the `detail` of a restore's progress if that is a warning. */
export const WARNING_PREFIX = 'Warning: ';

export const DUMP_RESTORED = z.object({
  /** The dump's id, or the file. */
  source: z.string(),
  database: z.string(),
  /** Null if a whole database was restored. */
  table: z.string().nullable(),
  created_roles: z.array(z.string()),
  /** In the table with its partitions or children, or in all tables of the database. */
  rows: z.number().optional(),
  notes: z.array(z.string()).optional(),
});
export type DumpRestored = Shape<typeof DUMP_RESTORED>;

export const DUMP_STATUS = z.object({
  configured: z.boolean(),
  ...LAST_DUMP.shape,
  next_run: z.string().nullable(),
});
export type DumpStatus = Shape<typeof DUMP_STATUS>;
