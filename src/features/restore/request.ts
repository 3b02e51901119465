// The body of a restore request. kornakctl and the REST API check it with the same function.
import type { JsonRecord } from '../../core/model/json-record.ts';
import { lsnFromText } from '../../core/model/lsn.ts';
import { RESTORE_ERRORS } from '../../errors/features/restore.ts';
import { WrongUsage } from '../../system/refusal.ts';

export interface Target {
  readonly kind: 'time' | 'lsn' | 'name' | 'xid' | 'latest';
  /** A time is ISO 8601 in UTC. Empty for `latest`. */
  readonly value: string;
}

export interface RestoreRequest {
  readonly target: Target;
  /** Stop just before the target instead of just after it. */
  readonly exclusive?: boolean | undefined;
  /** Defaults to the cluster's current timeline, or the newest one in the archive. */
  readonly timeline?: number | undefined;
  /** The label of the backup. Defaults to the newest one before the target. */
  readonly backup?: string | undefined;
  /** The cluster whose backup it is, if that is not this one. */
  readonly from_cluster?: string | undefined;
  /** The cluster that wrote the archive is gone for good, so this one may archive there. */
  readonly take_over_archive?: boolean | undefined;
  readonly from_basebackup?: string | undefined;
  readonly wal_archive?: string | undefined;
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
};

const isText = (value: unknown): boolean => typeof value === 'string' && /^\P{Cc}+$/u.test(value);
const isPath = (value: unknown): boolean => isText(value) && String(value).startsWith('/');
const isFlag = (value: unknown): boolean => typeof value === 'boolean';
const isUpTo = (max: number) => (value: unknown) =>
  Number.isInteger(value) && Number(value) > 0 && Number(value) <= max;

const FIELD_CHECKS = new Map<string, readonly [isValid: (value: unknown) => boolean, rule: string]>([
  ['exclusive', [isFlag, 'true or false']],
  ['timeline', [isUpTo(0x3fff_ffff), 'a positive number']],
  ['backup', [isText, 'a backup label']],
  ['from_cluster', [isText, 'a cluster name']],
  ['take_over_archive', [isFlag, 'true or false']],
  ['from_basebackup', [isPath, 'an absolute path']],
  ['wal_archive', [isPath, 'an absolute path']],
  ['inspect', [isFlag, 'true or false']],
  ['port', [isUpTo(65_535), 'a number from 1 to 65535']],
]);

export function usageError(reason: string): WrongUsage {
  return new WrongUsage(RESTORE_ERRORS.usage({ reason }));
}

/** An unknown field is refused, because a misspelled `inspect` would restore the live cluster. */
export function checkedRequest({ target, ...fields }: JsonRecord): RestoreRequest {
  for (const [name, value] of Object.entries(fields)) {
    const check = FIELD_CHECKS.get(name);
    if (check === undefined) throw usageError(`unknown field "${name}"`);
    if (value !== undefined && !check[0](value)) throw usageError(`${name} must be ${check[1]}`);
  }
  const request: RestoreRequest = { ...fields, target: checkedTarget(target) };
  const conflict = conflictIn(request);
  if (conflict !== undefined) throw usageError(conflict);
  return request;
}

function checkedTarget(written: unknown): Target {
  const { kind, value = '' } = (written ?? {}) as Partial<Target>;
  if (kind === undefined || !Object.hasOwn(TARGET_CHECKS, kind))
    throw usageError('target.kind must be time, lsn, name, xid or latest');
  const [isValid, rule] = TARGET_CHECKS[kind];
  if (typeof value !== 'string' || !isValid(value)) throw usageError(rule);
  return { kind, value };
}

function conflictIn(request: RestoreRequest): string | undefined {
  const isBaseBackup = request.from_basebackup !== undefined;
  if (isBaseBackup !== (request.wal_archive !== undefined)) return '--from-basebackup and --wal-archive go together';
  if (isBaseBackup && request.backup !== undefined) return '--backup does not apply to --from-basebackup';
  if (request.port !== undefined && request.inspect !== true) return '--port needs --inspect';
  const hasSides = !['name', 'latest'].includes(request.target.kind);
  return request.exclusive === true && !hasSides ? '--exclusive needs --to-time, --to-lsn or --to-xid' : undefined;
}

/** A time as PostgreSQL prints it. */
export function utcText(iso: string): string {
  return iso.replace('T', ' ').replace(/(\.0+)?Z$/, ' UTC');
}

export function targetText({ kind, value }: Target): string {
  if (kind === 'time') return utcText(value);
  if (kind === 'name') return `restore point "${value}"`;
  return { lsn: `LSN ${value}`, xid: `transaction ${value}`, latest: 'the end of the WAL' }[kind];
}
