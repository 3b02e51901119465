import { changed } from '../basics/changed.ts';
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
  const overrides: { readonly [Key in keyof DynamicConfig]?: DynamicConfig[Key] | undefined } = local;
  const pick = <Key extends keyof LocalOverrides>(key: Key): DynamicConfig[Key] => overrides[key] ?? dynamic[key];
  const leaderTtlMs = pick('leaderTtlMs');
  return changed(dynamic, {
    usePgRewind: pick('usePgRewind'),
    parameters: pick('parameters'),
    pgHba: pick('pgHba'),
    pgIdent: pick('pgIdent'),
    removeDataDirectoryOnRewindFailure: pick('removeDataDirectoryOnRewindFailure'),
    removeDataDirectoryOnDivergedTimelines: pick('removeDataDirectoryOnDivergedTimelines'),
    // The cluster's ttl may have changed since the local file was validated.
    leaderTtlMs: leaderTtlMs && Math.min(leaderTtlMs, leaderTtlMsMax(dynamic.ttlMs)),
    // A check that spans a pause of this machine must not make PostgreSQL count as hung.
    healthTimeoutMs: pick('healthTimeoutMs') + dynamic.pauseToleranceMs,
    lastLeaderWaitMs: pick('lastLeaderWaitMs'),
    standbyApplicationName: pick('standbyApplicationName'),
    divergence: pick('divergence'),
  });
}
