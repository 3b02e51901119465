// The settings that a step gives to PostgreSQL, including `synchronous_standby_names`.
import { syncSetOf } from '../../election/sync-set.ts';
import { alonePermission, holdsCommits } from '../../model/alone.ts';
import type { ServerSettings } from '../../model/job.ts';
import type { Memory } from '../../model/memory.ts';
import type { SynchronousMode } from '../../settings/dynamic-config.ts';
import { standbySlotsMode } from '../../slots/standby-slots.ts';
import { namesOfNewTerm, namesToRestartWith } from '../../sync/first-names.ts';
import type { Context } from '../context/context.ts';

/** The server settings to apply. `syncNames` is the value of synchronous_standby_names. */
export function settingsWith(ctx: Context, syncNames: string | undefined): ServerSettings {
  const { parameters, pgHba, pgIdent } = ctx.config;
  const feedback = ctx.wantsFeedback ? { hotStandbyFeedback: true } : {};
  const { recovery } = ctx;
  const standbySlots = standbySlotsMode(ctx.config);
  const managesSync = ctx.config.synchronousMode !== 'off';
  return {
    parameters,
    pgHba,
    pgIdent,
    syncNames,
    managesSync,
    ...feedback,
    ...(standbySlots && { standbySlots }),
    ...(recovery && { recovery }),
    ...(ctx.held && leaderSettings(ctx)),
  };
}

/** Where the guard is not armed, the agent restarts nothing, so PostgreSQL must recover from a crash by itself. */
export function leaderSettings({ paused, config }: Context): Pick<ServerSettings, 'exitsAfterCrash'> {
  return paused || config.standbyCluster !== undefined ? {} : { exitsAfterCrash: true };
}

/** The options that determine the form of synchronous_standby_names. */
export function syncManner({ config, view, me }: Context): {
  readonly mode: SynchronousMode;
  readonly strict: boolean;
} {
  // A candidate must not prepare its promotion with the permission of the leader that it replaces.
  const ownView = alonePermission(view)?.member === me ? view : undefined;
  return { mode: config.synchronousMode, strict: holdsCommits(config, ownView) };
}

/** What to remember when settings are applied to the server. */
export function settingsGiven(ctx: Context): Pick<Memory, 'appliedConfig' | 'appliedLocal' | 'appliedFeedback'> {
  return {
    appliedConfig: ctx.view && (ctx.obs.self.settings ?? ctx.view.config).revision,
    appliedLocal: ctx.obs.self.localRevision,
    appliedFeedback: ctx.wantsFeedback,
  };
}

/** /config or the local file has changed since settings were last applied. False while etcd is unreachable. */
export function hasNewSettings(ctx: Context): boolean {
  const { appliedConfig, appliedLocal, appliedFeedback } = settingsGiven(ctx);
  const { mem } = ctx;
  if (appliedConfig === undefined) return false;
  const isSame = appliedLocal === mem.appliedLocal && appliedFeedback === mem.appliedFeedback;
  return appliedConfig !== mem.appliedConfig || !isSame;
}

/**
 * A new term first waits for every member that could elect another leader. /sync may shrink only afterwards.
 * `joining` anticipates rule S08 of a switchover, which adds these members and sets the quorum to 0.
 */
export function initialSyncNames(ctx: Context, joining?: readonly string[]): string | undefined {
  if (ctx.view === undefined) return undefined;
  const others = [...new Set([...syncSetOf(ctx.view), ...(joining ?? [])])].filter(
    (name) => name.toLowerCase() !== ctx.me.toLowerCase(),
  );
  // I6: if the first commits waited for fewer standbys, a quorum of the new /sync could lack them.
  return namesOfNewTerm(others.toSorted(), joining === undefined ? ctx.view.sync.value.quorum : 0, syncManner(ctx));
}

/**
 * The `synchronous_standby_names` to start with: every voter in /sync, plus any standby that an in-flight write of
 * /sync may add. Those standbys were already in the previous setting.
 */
export function syncNamesOfTerm(ctx: Context): string | undefined {
  const { view, mem, config } = ctx;
  if (view?.sync.value.leader === ctx.me) return namesToRestartWith(view.sync.value, mem.syncNamesSet, syncManner(ctx));
  // /sync was deleted, or etcd was restored from a snapshot. That is no reason to stop waiting for the standbys.
  if (config.synchronousMode === 'off') return undefined;
  if ((mem.syncNamesSeen ?? '') !== '') return mem.syncNamesSeen;
  // I13: a missing /sync is no permission to acknowledge commits alone.
  return config.requireStandby ? namesOfNewTerm([], 0, syncManner(ctx)) : undefined;
}
