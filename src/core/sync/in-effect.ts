import type { PrimaryStatus, Sender } from '../model/local-postgres.ts';
import { isSameName, type SyncNames } from './sync-names.ts';
import type { SyncMove, SyncContext } from './sync-move.ts';

/** States in which a walsender cannot release commits yet. It reloads its settings before it leaves them. */
const BEFORE_STREAMING = ['startup', 'backup', 'catchup'];

function isListed({ name }: Sender, { names }: SyncNames): boolean {
  return names.some((each) => isSameName(each, name));
}

/** A walsender that may still release commits under an earlier setting, because it has not loaded the latest one. */
function isLate(row: Sender, wanted: SyncNames): boolean {
  const mayRelease = !BEFORE_STREAMING.includes(row.state) && (row.slot !== undefined || isListed(row, wanted));
  return mayRelease && !row.hasReadSettings;
}

/**
 * The process that has not loaded `synchronous_standby_names` yet; undefined once the setting is in effect. Each
 * walsender keeps its own copy and shows only its own priority. The checkpointer decides whether commits wait at all. A
 * walsender that has reported no position releases no commits.
 */
function awaited({ sync, senders }: PrimaryStatus, wanted: SyncNames): string | undefined {
  const outdated = senders.find((row) => row.flushLsn !== undefined && row.syncPriority > 0 !== isListed(row, wanted));
  const late = outdated ?? senders.find((row) => isLate(row, wanted));
  if (late !== undefined) return `the walsender of ${late.name}`;
  return sync.checkpointerAgrees ? undefined : 'the checkpointer';
}

/** Takes the mark that standbys must flush, if the setting has none yet, or waits until it can be taken. */
export function markMove({ input, snapshot }: SyncContext): SyncMove | undefined {
  const { primary } = input;
  const text = primary.sync.names;
  if (snapshot.holders !== undefined || snapshot.names.names.length === 0) return undefined;
  // A reload is asynchronous, so the reported value may be about to change.
  if (input.reload === 'pending') return { why: 'waiting for PostgreSQL to reload synchronous_standby_names' };
  if (input.reload === 'overdue')
    return { why: `setting synchronous_standby_names back to ${text}`, setNames: text, mark: null };
  // I6: the mark is a WAL position after which every commit waits as the new setting says. A process with the old
  // setting could still release one without the new standby.
  const late = awaited(primary, snapshot.names);
  if (late !== undefined)
    return { why: `waiting for ${late} to load synchronous_standby_names = ${text}`, isUnread: true };
  return { why: `synchronous_standby_names = ${text} is in effect`, mark: { names: text, lsn: primary.flushLsn } };
}
