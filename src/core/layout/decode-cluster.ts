// Decodes the keys under a cluster's prefix into the view that decisions use. It never throws: any client can write anything to
// etcd, and an invalid key must not stop a member.
import type {
  ClusterView,
  ConfigKey,
  FailoverRequest,
  Keyed,
  LeaderKey,
  Member,
  Vote,
  SyncState,
  UnguardedMark,
} from '../model/cluster.ts';
import { decodeDynamicConfig } from '../settings/dynamic-config.ts';
import { settingProblemToText } from '../settings/setting-problem.ts';
import { decodeAlone } from './alone-key.ts';
import type { Decoded } from './decoded.ts';
import { decodeFailover } from './failover-key.ts';
import { decodeFailsafe } from './failsafe-key.ts';
import { recordFromJson } from './fields.ts';
import { decodeHistory } from './history-key.ts';
import { type Keys, nameBelow } from './keys.ts';
import { decodeMember, NO_MEMBER_DATA } from './member-key.ts';
import { decodeLast, decodeVote, decodeTerm, decodeUnguarded } from './own-keys.ts';
import { decodeRestore } from './restore-key.ts';
import { decodeStatus, NO_STATUS } from './status-key.ts';
import { decodeSync, NO_SYNC } from './sync-key.ts';
import { isMigrating } from '../model/migration.ts';
import { decodeMigration } from './migration-key.ts';
import { standbySectionOf, unfinishedSwitch, withStandbySection } from '../model/cluster-switch.ts';
import { decodeClusterSwitch } from './cluster-switch-key.ts';
import { decodeSlotRecord } from './slots-key.ts';

/** A key as stored in etcd. */
export interface StoredKey {
  readonly key: string;
  readonly value: string;
  readonly modRevision: number;
  readonly leaseId: string | undefined;
}

export function decodeCluster(keyValues: readonly StoredKey[], revision: number, keys: Keys): ClusterView {
  const reading: Reading = { stored: new Map(keyValues.map((stored) => [stored.key, stored])), nonsense: [] };
  const view: ClusterView = {
    revision,
    initialize: textAt(reading, keys.initialize),
    bootstrapper: textAt(reading, keys.bootstrap).value,
    config: configFrom(reading, keys),
    leader: leaderFrom(reading.stored.get(keys.leader)),
    members: membersFrom(reading, keys),
    sync: valueAt(reading, keys.sync, { absent: NO_SYNC, decode: decodeSync }),
    failover: valueAt<FailoverRequest | undefined>(reading, keys.failover, {
      absent: undefined,
      decode: decodeFailover,
    }),
    history: valueAt(reading, keys.history, { absent: undefined, decode: decodeHistory }),
    status: statusFrom(reading, keys),
    last: valueAt(reading, keys.last, { absent: undefined, decode: decodeLast }),
    term: valueAt(reading, keys.term, { absent: undefined, decode: decodeTerm }),
    failsafe: valueAt(reading, keys.failsafe, { absent: undefined, decode: decodeFailsafe }),
    votes: votesFrom(reading, keys),
    unguarded: marksFrom(reading, keys),
    ...(reading.stored.has(keys.restore) && {
      restore: valueAt(reading, keys.restore, { absent: undefined, decode: decodeRestore }),
    }),
    ...(reading.stored.has(keys.migration) && {
      migration: valueAt(reading, keys.migration, { absent: undefined, decode: decodeMigration }),
    }),
    ...(reading.stored.has(keys.clusterSwitch) && {
      clusterSwitch: valueAt(reading, keys.clusterSwitch, { absent: undefined, decode: decodeClusterSwitch }),
    }),
    ...(reading.stored.has(keys.slots) && {
      slots: valueAt(reading, keys.slots, { absent: undefined, decode: decodeSlotRecord }),
    }),
    ...(reading.stored.has(keys.alone) && {
      alone: valueAt(reading, keys.alone, { absent: undefined, decode: decodeAlone }),
    }),
    nonsense: reading.nonsense,
  };
  return isMigrating(view) ? withFixedRoles(view) : withRoleOfSwitch(view);
}

/** During a switchover between clusters, its record overrides a `standby_cluster` section that was changed directly in etcd. */
function withRoleOfSwitch(view: ClusterView): ClusterView {
  const record = unfinishedSwitch(view);
  const { config } = view;
  if (record === undefined || config.value === undefined) return view;
  const { raw } = config.value;
  if (JSON.stringify(raw['standby_cluster']) === JSON.stringify(standbySectionOf(record))) return view;
  return { ...view, config: { ...config, value: decodeDynamicConfig(withStandbySection(raw, record)).config } };
}

/** patronictl can write /config and /failover directly, so refusing requests in the REST API is not enough. */
function withFixedRoles(view: ClusterView): ClusterView {
  const { config, failover } = view;
  return {
    ...view,
    config: config.value?.paused === false ? { ...config, value: { ...config.value, paused: true } } : config,
    failover: { ...failover, value: undefined },
  };
}

/** Decodes only `/sync`, with the same result as `decodeCluster`. */
export function syncStateOf(stored: StoredKey | undefined): SyncState {
  return stored === undefined ? NO_SYNC : decodeCached(stored, decodeSync).value;
}

/** The holder of the leader key, with empty data if it has no member key. Undefined if the cluster has no leader. */
export function leaderMember({ leader, members }: Pick<ClusterView, 'leader' | 'members'>): Member | undefined {
  if (leader === undefined) return undefined;
  const found = members.find(({ name }) => name === leader.name);
  return found ?? { name: leader.name, data: NO_MEMBER_DATA, leaseId: leader.leaseId, modRevision: 0 };
}

/** The keys being decoded, and the invalid ones found so far. */
interface Reading {
  readonly stored: ReadonlyMap<string, StoredKey>;
  readonly nonsense: { readonly key: string; readonly why: string }[];
}

function textAt({ stored }: Reading, key: string): Keyed<string | undefined> {
  const found = stored.get(key);
  return { value: found?.value, revision: found?.modRevision ?? 0 };
}

interface KeyFormat<T> {
  readonly absent: T;
  readonly decode: (text: string) => Decoded<T>;
}

/** Returns the key's revision even if its value is invalid, so that a conditional write can replace it. */
function valueAt<T>(reading: Reading, key: string, format: KeyFormat<T>): Keyed<T> {
  const found = reading.stored.get(key);
  if (found === undefined) return { value: format.absent, revision: 0 };
  return { value: decodeOrReport(reading, found, format.decode), revision: found.modRevision };
}

/** Caches decoded values, because most keys are unchanged since the last decoding. */
const decodedValues = new WeakMap<StoredKey, Decoded<unknown>>();

function decodeCached<T>(stored: StoredKey, decode: (text: string) => Decoded<T>): Decoded<T> {
  // A key has one decoder, so what is kept for it is of that decoder's type.
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  const kept = decodedValues.get(stored) as Decoded<T> | undefined;
  if (kept !== undefined) return kept;
  const decoded = decode(stored.value);
  decodedValues.set(stored, decoded);
  return decoded;
}

function decodeOrReport<T>({ nonsense }: Reading, stored: StoredKey, decode: (text: string) => Decoded<T>): T {
  const { value, why } = decodeCached(stored, decode);
  if (why !== undefined) nonsense.push({ key: stored.key, why });
  return value;
}

/** The keys directly below `folder`, sorted by name so that nothing depends on the order in which they were read. */
function below({ stored }: Reading, folder: string): readonly { readonly name: string; readonly stored: StoredKey }[] {
  const found = [];
  for (const one of stored.values()) {
    const name = nameBelow(folder, one.key);
    if (name !== undefined) found.push({ name, stored: one });
  }
  return found.toSorted((a, b) => (a.name < b.name ? -1 : a.name > b.name ? 1 : 0));
}

/** An empty leader key names no member, but it still keeps all members from acquiring the lock. */
function leaderFrom(stored: StoredKey | undefined): LeaderKey | undefined {
  return stored && { name: stored.value, term: stored.modRevision, leaseId: stored.leaseId };
}

function membersFrom(reading: Reading, keys: Keys): readonly Member[] {
  return below(reading, keys.members).map(({ name, stored }) => ({
    name,
    data: decodeOrReport(reading, stored, decodeMember),
    leaseId: stored.leaseId,
    modRevision: stored.modRevision,
  }));
}

function votesFrom(reading: Reading, keys: Keys): readonly Vote[] {
  return below(reading, keys.votes).flatMap(({ name, stored }) => {
    const vote = decodeOrReport(reading, stored, decodeVote);
    return vote === undefined ? [] : [{ name, ...vote, revision: stored.modRevision }];
  });
}

function marksFrom(reading: Reading, keys: Keys): readonly UnguardedMark[] {
  return below(reading, keys.unguardedMarks).map(({ name, stored }) => ({
    name,
    ...decodeOrReport(reading, stored, decodeUnguarded),
    revision: stored.modRevision,
  }));
}

function statusFrom(reading: Reading, keys: Keys): ClusterView['status'] {
  const key = reading.stored.has(keys.status) ? keys.status : keys.optime;
  return valueAt(reading, key, { absent: NO_STATUS, decode: decodeStatus }).value;
}

type DecodedConfig = Pick<ConfigKey, 'value' | 'raw'>;

const NO_CONFIG: DecodedConfig = { value: undefined, raw: undefined };

function configFrom(reading: Reading, keys: Keys): ConfigKey {
  const { value, revision } = valueAt(reading, keys.config, { absent: NO_CONFIG, decode: decodeConfig });
  return { ...value, revision };
}

function decodeConfig(text: string): Decoded<DecodedConfig> {
  const raw = recordFromJson(text);
  if (raw === undefined) return { value: NO_CONFIG, why: 'not a JSON object' };
  const { config, problems } = decodeDynamicConfig(raw);
  const rejections = problems.filter(({ severity }) => severity === 'rejects').map(settingProblemToText);
  return rejections.length > 0
    ? { value: { value: undefined, raw }, why: rejections.join('; ') }
    : { value: { value: config, raw } };
}
