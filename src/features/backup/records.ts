// The feature's keys in etcd. The second repository has the same ones below `second/`.
import type { Problem } from '../../errors/problem.ts';
import type { FeatureKeys } from '../feature.ts';
import type { RunRecord, Suspension } from '../repository/status.ts';
import type { KeptList } from './keeping/kept-list.ts';
import type { ForeignRecord } from '../repository/foreign-record.ts';

interface Records {
  /** What has happened to the repository. Only the primary writes it. */
  readonly state: {
    /** The repository and the stanza. The other fields do not apply to any other. */
    readonly repository: string;
    readonly has_backups?: boolean;
    /** Backups and WAL segments that the last verification found damaged. */
    readonly damaged?: readonly string[];
    /** Backups that a drill could not restore. */
    readonly unrestorable?: readonly string[];
    /** The retention is due once there is a later backup than this one. */
    readonly expired_after?: string;
    /** Why the retention could not be applied. */
    readonly expiry_problem?: Problem | undefined;
    readonly suspension?: Suspension | undefined;
    readonly kept?: KeptList;
    /** By label, when a kept backup last had a drill, and when it last passed a drill or a verification. */
    readonly kept_tried?: Readonly<Record<string, string>>;
    readonly kept_verified?: Readonly<Record<string, string>>;
    readonly last_kept_drill?: RunRecord;
    readonly last_attempt?: RunRecord;
    readonly last_verify?: RunRecord;
    readonly last_drill?: RunRecord;
    readonly last_successful_drill?: RunRecord;
  };
  /** What the primary knows about the archive. */
  readonly archive: {
    readonly timeline: number;
    /** Members need not keep WAL before this position. */
    readonly archived_lsn: string;
    /** The backup from which a new replica can reach the primary. */
    readonly clone_from: string | null;
  };
  /** Exists while the archive has a later timeline than the primary. */
  readonly foreign: ForeignRecord;
  /** The operation of which a replica runs a part. The replica stops when this is gone, or `member` is not the leader. */
  readonly operation: { readonly kind: string; readonly member: string; readonly task: string };
  /** Has a lease, so a member that runs no backup feature has none. */
  readonly [member: `members/${string}`]: { readonly problem: Problem | null };
  /** WAL that the primary asks of a replica whose REST API refuses it. The replica replaces `files` with its answer. */
  readonly [member: `wanted/${string}`]: {
    readonly files?: readonly string[];
    readonly pushed?: readonly string[];
    readonly problem?: Problem;
  };
  /** Exists from the start of a major upgrade until it is finished. Both repositories share it. */
  readonly upgrade: { readonly since: string };
  /** Exists from when this is a standby cluster until it has been promoted and may archive. */
  readonly standby: {
    /** The repository and stanza, if the standby cluster has seen that stanza exist. */
    readonly seen?: string | undefined;
    /** The first timeline after the promotion, once an operator has to decide. */
    readonly held_timeline?: number | undefined;
  };
}

export type RepositoryState = Records['state'];

export const RECORD_VERSION = 1;

export function recordAt<Key extends keyof Records>(
  keys: Pick<FeatureKeys, 'get'>,
  key: Key,
): Records[Key] | undefined {
  const value = keys.get(key)?.value;
  return value?.['version'] === RECORD_VERSION ? (value as unknown as Records[Key]) : undefined;
}

/** Contacts etcd only if the value differs from the last known one. */
export async function putRecord<Key extends keyof Records>(
  keys: FeatureKeys,
  key: Key,
  record: Records[Key] | undefined,
): Promise<void> {
  const value = record && { version: RECORD_VERSION, ...record };
  if (JSON.stringify(value) !== JSON.stringify(keys.get(key)?.value)) await keys.update(key, () => value);
}

export function stateOf(keys: FeatureKeys, repository: string): RepositoryState {
  const state = recordAt(keys, 'state');
  return state?.repository === repository ? state : { repository };
}

/** `change` may be a function of the stored state, which can be newer than the one that this member has seen. */
export function changeState(
  keys: FeatureKeys,
  repository: string,
  change: Partial<RepositoryState> | ((state: RepositoryState) => Partial<RepositoryState>),
): Promise<void> {
  return keys.update('state', (stored) => {
    const state = { ...(stored?.['repository'] === repository ? stored : { version: RECORD_VERSION }), repository };
    return { ...state, ...(typeof change === 'function' ? change(state) : change) };
  });
}

/** Sets the time of `labels` to now, and drops the backups that are no longer kept. */
export function stamped(
  state: RepositoryState,
  field: 'kept_tried' | 'kept_verified',
  labels: readonly string[],
): Partial<RepositoryState> {
  const times = state.kept?.flatMap(({ label }) => {
    const at = labels.includes(label) ? new Date().toISOString() : state[field]?.[label];
    return at === undefined ? [] : [[label, at] as const];
  });
  return times === undefined ? {} : { [field]: Object.fromEntries(times) };
}

export function damagedIn({ damaged = [], unrestorable = [] }: Partial<RepositoryState>): readonly string[] {
  return [...damaged, ...unrestorable];
}

/** The last drill of this kept backup has not succeeded. */
export function hasFailedDrill(
  { kept_tried: tried, kept_verified: verified }: RepositoryState,
  label: string,
): boolean {
  return (tried?.[label] ?? '') > (verified?.[label] ?? '');
}
