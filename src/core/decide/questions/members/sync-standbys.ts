// Which members are in /sync, are leaving it, or could join it.
import { containsName, syncSetOf } from '../../../election/sync-set.ts';
import type { ClusterView, Member } from '../../../model/cluster.ts';
import { UPGRADE } from '../../../model/restore.ts';
import { allowsSite, type SitePolicy, sitePolicyOf } from '../../../model/sites.ts';
import { isNeverSync } from '../../../model/sync-tags.ts';
import { isSameName } from '../../../sync/sync-names.ts';
import { waitsForStandby } from '../../../model/waiting-commits.ts';
import type { Context } from '../../context/context.ts';
import { LIMITS } from '../../context/limits.ts';

/** An election may rely on this member's data, so the data is kept until the leader has removed the member from /sync. */
export function isVoter(ctx: Context): boolean {
  const syncSet = ctx.view === undefined ? [] : syncSetOf(ctx.view);
  return syncSet.some((name) => name.toLowerCase() === ctx.me.toLowerCase());
}

export function isSpare(view: ClusterView, name: string): boolean {
  return !containsName(syncSetOf(view), name);
}

/** The standbys in /sync, if together they have every commit that this member acknowledged. */
export function synchronousVoters({ view, obs, mem, me }: Context): readonly string[] {
  const isUsable =
    view?.sync.value.leader === me && !obs.unsettled.has('sync') && waitsForStandby(mem.synchronousCommit);
  return isUsable ? view.sync.value.voters : [];
}

/** /sync lists this member under the current leader. */
export function isVoterOfLeader(ctx: Context): boolean {
  const { leader, view } = ctx;
  if (leader === undefined || view === undefined || leader.name === ctx.me || ctx.held !== undefined) return false;
  const sync = view.sync.value;
  return sync.leader === leader.name && sync.voters.some((name) => isSameName(name, ctx.me));
}

/** Whether a member's key shows `leaveSyncForRepair`, or Patroni's clone, as opposed to a planned stop or a nosync tag. */
export function isReplacingData({ data }: Member): boolean {
  if (data.kornak === undefined) return data.state === 'creating replica';
  return isNeverSync(data.tags) && (data.kornak.healing !== undefined || data.role === 'uninitialized');
}

export function isLeavingSync({ mem, nowMs }: Context): boolean {
  const { leaving } = mem.syncWatch;
  return leaving !== undefined && nowMs - leaving.atMs < LIMITS.leavingMs;
}

export function ownSitePolicy({ config, obs }: Context): SitePolicy | undefined {
  return sitePolicyOf(config.synchronousCrossSite, obs.self.site);
}

/** After a major upgrade the standbys start together with the primary, and all the clients that were held commit at once. */
export function isStartingTogether({ view, held, nowMs }: Context): boolean {
  const run = view?.restore?.value?.run;
  const isEarly = held !== undefined && nowMs - held.takenMs <= LIMITS.upgradeReconnectMs;
  return isEarly && run?.kind === UPGRADE && run.phase === 'starting';
}

/** The members that may become synchronous standbys. */
export function runningOthers(ctx: Context): readonly Member[] {
  return (ctx.view?.members ?? []).filter(
    ({ name, data }) =>
      (data.state === 'running' || isStartingTogether(ctx)) &&
      !isSameName(name, ctx.me) &&
      // A member that cannot read its data directory does not vote.
      data.role !== 'uninitialized' &&
      !isNeverSync(data.tags) &&
      allowsSite(ownSitePolicy(ctx), data.site) &&
      // Commits would wait for an unfit member's disk.
      data.kornak?.unfit === undefined,
  );
}
