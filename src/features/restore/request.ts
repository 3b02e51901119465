// The body of a restore request. kornakctl and the REST API check it with the same schema.
import { z } from 'zod';
import { REPOSITORY_NAMES, type RepositoryName } from '../../config/features/backup.ts';
import type { JsonRecord } from '../../core/basics/json-record.ts';
import { lsnFromText } from '../../core/model/lsn.ts';
import { RESTORE_ERRORS } from '../../errors/features/restore.ts';
import { WrongUsage } from '../../system/refusal.ts';
import { invalidOf } from '../route.ts';

export interface Target {
  readonly kind: 'time' | 'lsn' | 'name' | 'xid' | 'latest' | 'backup';
  /** A time is ISO 8601 in UTC. Empty for `latest`. For `backup`, the label or name of the backup at whose end to stop. */
  readonly value: string;
}

export interface RestoreRequest {
  readonly target: Target;
  /** Stop just before the target instead of just after it. */
  readonly exclusive?: boolean | undefined;
  /** Defaults to the cluster's current timeline, or the newest one in the archive. */
  readonly timeline?: number | undefined;
  /** The label or name of the backup. Defaults to the newest one before the target. */
  readonly backup?: string | undefined;
  /** Restore only from this one of two repositories. */
  readonly repo?: RepositoryName | undefined;
  /** Read buckets as they were at this time, which is ISO 8601 in UTC. */
  readonly repo_time?: string | undefined;
  /** The cluster whose backup it is, if that is not this one. */
  readonly from_cluster?: string | undefined;
  /** The cluster that wrote the archive is gone for good, so this one may archive there. */
  readonly take_over_archive?: boolean | undefined;
  /** Restore what the archive has, although the running original does not confirm that this is all. */
  readonly accept_archive_end?: boolean | undefined;
  readonly from_basebackup?: string | undefined;
  readonly wal_archive?: string | undefined;
  /** Delete the data of the restoring member first, to make room. */
  readonly overwrite?: boolean | undefined;
  /** In place: the roles that get their login, password and access of the target, although they have lost them since. */
  readonly revive?: readonly string[] | undefined;
  readonly inspect?: boolean | undefined;
  readonly port?: number | undefined;
}

const TARGET_CHECKS: Readonly<Record<Target['kind'], readonly [isValid: (value: string) => boolean, rule: string]>> = {
  time: [
    (value) => /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d{1,6})?Z$/.test(value) && !Number.isNaN(Date.parse(value)),
    'the time must be ISO 8601 in UTC',
  ],
  lsn: [(value) => lsnFromText(value) !== undefined, 'the LSN must look like 0/3000148'],
  name: [(value) => /^\P{Cc}+$/u.test(value) && Buffer.byteLength(value) < 64, 'the name must have 1 to 63 bytes'],
  xid: [(value) => /^[1-9]\d{0,18}$/.test(value), 'the transaction ID must be a positive number'],
  latest: [(value) => value === '', 'the target "latest" takes no value'],
  backup: [(value) => /^\P{Cc}+$/u.test(value), 'the backup must be a label or a name'],
};

const TEXT = z.string().regex(/^\P{Cc}+$/u, 'must be text without control characters');
const PATH = TEXT.startsWith('/', 'must be an absolute path');

export const TARGET_KIND = z.enum(['time', 'lsn', 'name', 'xid', 'latest', 'backup']);
const TARGET = z
  .object({ kind: TARGET_KIND, value: z.string().default('') })
  .superRefine(({ kind, value }, context) => {
    const [isValid, rule] = TARGET_CHECKS[kind];
    if (!isValid(value)) context.addIssue(rule);
  });

/** An unknown field is refused, because a misspelled `inspect` would restore the live cluster. */
export const RESTORE_REQUEST: z.ZodType<RestoreRequest> = z
  .strictObject({
    target: TARGET,
    exclusive: z.boolean().optional(),
    timeline: z.int('must be a positive number').min(1).max(0x3fff_ffff).optional(),
    backup: TEXT.optional(),
    repo: z.enum(REPOSITORY_NAMES, 'must be first or second').optional(),
    repo_time: z
      .string()
      .refine(...TARGET_CHECKS.time)
      .optional(),
    from_cluster: TEXT.optional(),
    take_over_archive: z.boolean().optional(),
    accept_archive_end: z.boolean().optional(),
    from_basebackup: PATH.optional(),
    wal_archive: PATH.optional(),
    overwrite: z.boolean().optional(),
    revive: z.array(TEXT).optional(),
    inspect: z.boolean().optional(),
    port: z.int('must be a number from 1 to 65535').min(1).max(65_535).optional(),
  })
  .superRefine((request, context) => {
    const conflict = conflictIn(request) ?? conflictWithEnd(request) ?? conflictWithAcceptance(request);
    if (conflict !== undefined) context.addIssue(conflict);
  });

export function usageError(reason: string): WrongUsage {
  return new WrongUsage(RESTORE_ERRORS.usage({ reason }));
}

export function checkedRequest(fields: JsonRecord): RestoreRequest {
  const result = RESTORE_REQUEST.safeParse(fields);
  if (!result.success) throw usageError(invalidOf(result.error).detail);
  return result.data;
}

function conflictIn(request: RestoreRequest): string | undefined {
  const isBaseBackup = request.from_basebackup !== undefined;
  if (isBaseBackup !== (request.wal_archive !== undefined)) return '--from-basebackup and --wal-archive go together';
  const choice = (['backup', 'repo', 'repo_time'] as const).find((field) => request[field] !== undefined);
  if (isBaseBackup && choice !== undefined) return `--${choice.replace('_', '-')} does not apply to --from-basebackup`;
  if (request.port !== undefined && request.inspect !== true) return '--port needs --inspect';
  if (request.overwrite === true && request.inspect === true) return '--overwrite does not apply to --inspect';
  if (request.revive !== undefined && request.inspect === true) return '--revive does not apply to --inspect';
  const hasSides = !['name', 'latest', 'backup'].includes(request.target.kind);
  return request.exclusive === true && !hasSides ? '--exclusive needs --to-time, --to-lsn or --to-xid' : undefined;
}

function conflictWithEnd(request: RestoreRequest): string | undefined {
  const other = (['backup', 'timeline', 'from_basebackup'] as const).find((field) => request[field] !== undefined);
  if (request.target.kind !== 'backup' || other === undefined) return undefined;
  return `--${other.replace('_', '-')} does not apply to a restore to the end of a backup`;
}

function conflictWithAcceptance({
  accept_archive_end: accepts,
  from_cluster,
  target,
}: RestoreRequest): string | undefined {
  const applies = from_cluster !== undefined && target.kind === 'latest';
  return accepts === true && !applies ? '--accept-archive-end needs --from-cluster and --latest' : undefined;
}

export function isOfOtherCluster(request: RestoreRequest | undefined, scope: string): boolean {
  return (request?.from_cluster ?? scope) !== scope;
}

/** The label or name of the backup that the request asks for, if any. */
export function namedBackup({ target, backup }: Partial<RestoreRequest>): string | undefined {
  return target?.kind === 'backup' ? target.value : backup;
}

/** A time as PostgreSQL prints it. */
export function utcText(iso: string): string {
  return iso.replace('T', ' ').replace(/(\.0+)?Z$/, ' UTC');
}

export function targetText({ kind, value }: Target): string {
  if (kind === 'time') return utcText(value);
  if (kind === 'backup') return `the end of backup ${value}`;
  if (kind === 'name') return `restore point "${value}"`;
  return { lsn: `LSN ${value}`, xid: `transaction ${value}`, latest: 'the end of the WAL' }[kind];
}
