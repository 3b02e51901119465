// What a member reports to the command that switches between two clusters.
import { countField, isList, lsnField } from '../layout/fields.ts';
import type { JsonRecord } from '../model/json-record.ts';
import type { SqlStatus } from '../model/local-postgres.ts';
import type { Lsn, WalPosition } from '../model/lsn.ts';
import { known } from '../model/seen.ts';
import type { Snapshot } from '../model/snapshot.ts';

export interface SwitchReport {
  /** The revision of the record that the member had read when it observed the rest. */
  readonly revision: number;
  /** The term of its leader lease, if it holds one. */
  readonly term: number | undefined;
  /** A job is running, or the checkpoint before the demotion is about to start. */
  readonly isBusy: boolean;
  readonly isPrimary: boolean;
  readonly isStreaming: boolean;
  /** The end of its WAL. */
  readonly position: WalPosition;
  readonly replayedLsn: Lsn;
  /** The application names of the standbys that stream from it. */
  readonly senders: readonly string[];
  readonly logicalSlots: readonly string[];
}

export function reportDocument({ observation, rule }: Pick<Snapshot, 'observation' | 'rule'>): JsonRecord {
  const { cluster, lease, job, postgres } = observation;
  const sql = known(postgres.sql);
  return {
    revision: known(cluster)?.clusterSwitch?.revision ?? 0,
    term: lease.kind === 'held' ? lease.term : undefined,
    busy: job !== undefined || rule === 'C05',
    ...(sql && serverFields(sql)),
  };
}

function serverFields(sql: SqlStatus): JsonRecord {
  const common = {
    server: sql.kind,
    timeline: sql.timeline,
    senders: sql.senders.map(({ name }) => name),
    logical_slots: sql.slots.filter(({ kind }) => kind === 'logical').map(({ name }) => name),
  };
  if (sql.kind === 'primary') return { ...common, lsn: sql.flushLsn };
  const lsn = sql.replayedAll ? sql.receivedLsn : undefined;
  return { ...common, lsn, replayed_lsn: sql.replayedLsn, streaming: sql.receiver?.status === 'streaming' };
}

/** Undefined unless PostgreSQL is running and knows where its WAL ends. */
export function reportFrom(document: JsonRecord): SwitchReport | undefined {
  const [revision, timeline] = [countField(document, 'revision'), countField(document, 'timeline')];
  const lsn = lsnField(document, 'lsn');
  if (revision === undefined || timeline === undefined || lsn === undefined) return undefined;
  const names = (value: unknown): readonly string[] => (isList(value) ? value.map(String) : []);
  return {
    revision,
    term: countField(document, 'term'),
    isBusy: document['busy'] !== false,
    isPrimary: document['server'] !== 'standby',
    isStreaming: document['streaming'] === true,
    position: { timeline, lsn },
    replayedLsn: lsnField(document, 'replayed_lsn') ?? lsn,
    senders: names(document['senders']),
    logicalSlots: names(document['logical_slots']),
  };
}
