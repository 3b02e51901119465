// When the member key is written again.
import { encodeMember } from '../../layout/member-key.ts';
import type { MemberData } from '../../model/cluster.ts';
import type { Memory } from '../../model/memory.ts';
import type { WalReport } from '../../model/wal-report.ts';
import type { Context } from '../context/context.ts';
import { memberDataNow, similarFreeSpace } from '../questions/member-key/member-data.ts';

const HEALTH = [
  'unfit',
  'concerns',
  'refusedLogins',
  'sortLibraries',
  'successorCheck',
  'passedCheck',
  'receivesWal',
  'unfenced',
  'bound',
  'resigned',
  'suspects',
  'bypassed',
  'walUnchecked',
  'synchronousCommit',
  'healing',
  'slots',
] as const;

function sameHealth({ kornak: a }: MemberData, { kornak: b }: MemberData): boolean {
  return (
    HEALTH.every((field) => sameJson(a?.[field], b?.[field])) &&
    sameWal(a?.wal, b?.wal) &&
    a?.crashEnd?.lsn === b?.crashEnd?.lsn
  );
}

function sameWal(a: WalReport | undefined, b: WalReport | undefined): boolean {
  return a?.state === b?.state && a?.end?.lsn === b?.end?.lsn;
}

function sameConfiguration(a: MemberData, b: MemberData): boolean {
  const isSame = a.connUrl === b.connUrl && a.apiUrl === b.apiUrl && a.proxyUrl === b.proxyUrl && a.site === b.site;
  return isSame && sameJson(a.kornak?.settings, b.kornak?.settings);
}

function sameJson(a: unknown, b: unknown): boolean {
  return a === b || JSON.stringify(a) === JSON.stringify(b);
}

/** Equal except for WAL positions, which change constantly and are published once per `loop_wait`. */
function sameExceptPositions(a: MemberData, b: MemberData): boolean {
  return (
    a.state === b.state &&
    a.role === b.role &&
    a.timeline === b.timeline &&
    a.replicationState === b.replicationState &&
    a.checkpointAfterPromote === b.checkpointAfterPromote &&
    a.pause === b.pause &&
    sameConfiguration(a, b) &&
    sameHealth(a, b) &&
    sameJson(a.tags, b.tags) &&
    sameJson(a.pendingRestartReason, b.pendingRestartReason) &&
    sameJson(a.scheduledRestart, b.scheduledRestart)
  );
}

/** Whether `now` differs from `last` by no more than a drift in free space. */
function isUnchanged(last: MemberData, now: MemberData): boolean {
  return (
    similarFreeSpace(last.kornak?.walFreeMiB, now.kornak?.walFreeMiB) &&
    similarFreeSpace(last.kornak?.walRoomMiB, now.kornak?.walRoomMiB) &&
    textWithoutFreeSpace(last) === textWithoutFreeSpace(now)
  );
}

function textWithoutFreeSpace(data: MemberData): string {
  return encodeMember(
    data.kornak === undefined ? data : { ...data, kornak: { ...data.kornak, walFreeMiB: 0, walRoomMiB: 0 } },
  );
}

/** What to publish. Positions are refreshed once per `loop_wait`, and an idle member keeps what it last published. */
export function publication(ctx: Context): NonNullable<Memory['published']> {
  const data = memberDataNow(ctx);
  const last = ctx.mem.published;
  if (last === undefined || !sameExceptPositions(last.data, data)) return { data, atMs: ctx.nowMs };
  if (ctx.nowMs - last.atMs < ctx.config.loopWaitMs) return last;
  return { data: isUnchanged(last.data, data) ? last.data : data, atMs: ctx.nowMs };
}
