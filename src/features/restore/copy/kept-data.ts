// Recovers the data that a restore replaced. If the member was a replica, it may lack the last commits, which the archive then supplies.
import type { ClusterView } from '../../../core/model/cluster.ts';
import { lsn, type Lsn, lsnFromText, lsnToText } from '../../../core/model/lsn.ts';
import { RESTORE_ERRORS } from '../../../errors/features/restore.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { Refusal } from '../../../system/refusal.ts';
import { ownRestoreCommand } from '../source/repository.ts';
import { copyCommand } from '../source/wal-directory.ts';
import type { LastSwitch, LeaderPosition } from '../status.ts';
import type { CopyServer } from '../../copies/copy-server.ts';
import { isPromoted } from './promote.ts';
import { recover, type Recovery } from './recover.ts';

const PAGE_HEADER_BYTES_MAX = 40n;

/** For a cluster that has stopped. Null if no leader has published a position. */
export function leaderPositionIn({ last, term }: ClusterView): LeaderPosition | null {
  if (last.value === undefined) return null;
  const { name, timeline, final } = last.value;
  const member = term.value?.name ?? name;
  return { member, timeline, lsn: lsnToText(last.value.lsn), is_final: final && member === name };
}

/** Throws Refusal unless the data reaches the last leader's position. */
export async function recoverKeptData(
  server: CopyServer,
  undone: LastSwitch | undefined,
  placeTablespace: Recovery['placeTablespace'],
): Promise<string> {
  const own: Recovery = {
    target: { kind: 'latest', value: '' },
    isExclusive: false,
    timeline: 'latest',
    restoreCommand: '',
    mustPass: undefined,
    mustNotPass: undefined,
    onSegment: () => undefined,
    placeTablespace,
  };
  // An earlier attempt has checked and promoted this data, and was then rolled back.
  if (undone !== undefined && (await isPromoted(server, undone.timeline))) return recover(server, own);
  const position = undone?.leader_position ?? undefined;
  if (position === undefined) return recover(server, { ...own, ...(await withoutPosition(server, undone)) });
  const { name: member } = server.local.context;
  // No member has more than a leader that crashed, and its last position may lie inside an incomplete record.
  if (position.member === member && !position.is_final) return recover(server, own);
  const mustPass = lsn(endOfCommits(position, (await server.control()).layout.pageBytes) - 1n);
  // The position decides whether the result is complete, so an archive that fails only counts as one that has ended.
  const completion =
    position.member === member
      ? {}
      : { timeline: position.timeline, restoreCommand: `(${await archiveCommand(server, undone)}) || exit 1` };
  try {
    return await recover(server, { ...own, mustPass, ...completion });
  } catch (error) {
    if (!(error instanceof Refusal) || error.problem.code !== RESTORE_ERRORS.targetNotReached.code) throw error;
    const values = { member, leader: position.member, lsn: position.lsn, timeline: position.timeline };
    throw new Refusal(RESTORE_ERRORS.keptDataBehind(values));
  }
}

/** A primary that archives puts its shutdown checkpoint at the start of a new segment, which is never archived and has no commit. */
function endOfCommits(position: LeaderPosition, pageBytes: bigint): Lsn {
  const end = lsnFromText(position.lsn) ?? 0n;
  return lsn(end % pageBytes <= PAGE_HEADER_BYTES_MAX ? end - (end % pageBytes) : end);
}

/** If only the timeline was recorded, a former replica takes all that the archive has of it. */
async function withoutPosition(server: CopyServer, undone: LastSwitch | undefined): Promise<Partial<Recovery>> {
  const timeline = undone?.previous_timeline ?? undefined;
  if (timeline === undefined || (await server.control()).control.state === 'shut down') return {};
  return { timeline, restoreCommand: await archiveCommand(server, undone) };
}

async function archiveCommand({ local, dir }: CopyServer, undone: LastSwitch | undefined): Promise<string> {
  try {
    return await ownRestoreCommand(local, dir);
  } catch (error) {
    if (!(error instanceof KornakError)) throw error;
    if (undone?.wal_archive !== undefined) return copyCommand(undone.wal_archive);
    local.context.log.log('WARNING', `recovering the kept data without an archive: ${error.message}`);
    return 'exit 1';
  }
}
