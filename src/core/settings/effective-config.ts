import { changed } from '../model/changed.ts';
import type { DynamicConfig } from './dynamic-config.ts';
import { leaderTtlMsMax } from './leader-ttl.ts';

/**
 * The dynamic settings that a member's file can override. undefined means not overridden. `parameters` are the dynamic parameters that
 * this member has tested.
 */
export type LocalOverrides = {
  readonly [
    Key in
      | 'usePgRewind'
      | 'parameters'
      | 'pgHba'
      | 'pgIdent'
      | 'removeDataDirectoryOnRewindFailure'
      | 'removeDataDirectoryOnDivergedTimelines'
      | 'leaderTtlMs'
      | 'healthTimeoutMs'
      | 'lastLeaderWaitMs'
      | 'standbyApplicationName'
      | 'divergence'
  ]?: DynamicConfig[Key] | undefined;
};

/** The dynamic configuration in effect on this member. A local value replaces the dynamic one entirely. */
export function effectiveConfig(dynamic: DynamicConfig, local: LocalOverrides): DynamicConfig {
  const leaderTtlMs = local.leaderTtlMs ?? dynamic.leaderTtlMs;
  return changed(dynamic, {
    usePgRewind: local.usePgRewind ?? dynamic.usePgRewind,
    parameters: local.parameters ?? dynamic.parameters,
    pgHba: local.pgHba ?? dynamic.pgHba,
    pgIdent: local.pgIdent ?? dynamic.pgIdent,
    removeDataDirectoryOnRewindFailure:
      local.removeDataDirectoryOnRewindFailure ?? dynamic.removeDataDirectoryOnRewindFailure,
    removeDataDirectoryOnDivergedTimelines:
      local.removeDataDirectoryOnDivergedTimelines ?? dynamic.removeDataDirectoryOnDivergedTimelines,
    // The cluster's ttl may have changed since the local file was validated.
    leaderTtlMs: leaderTtlMs && Math.min(leaderTtlMs, leaderTtlMsMax(dynamic.ttlMs)),
    healthTimeoutMs: local.healthTimeoutMs ?? dynamic.healthTimeoutMs,
    lastLeaderWaitMs: local.lastLeaderWaitMs ?? dynamic.lastLeaderWaitMs,
    standbyApplicationName: local.standbyApplicationName ?? dynamic.standbyApplicationName,
    divergence: local.divergence ?? dynamic.divergence,
  });
}
