// Whether commits wait when the primary has no synchronous standby, and the stored permission to go on without one.
import type { DynamicConfig } from '../settings/dynamic-config.ts';
import type { AlonePermission, ClusterView } from './cluster.ts';

/** Why a permission was written. A later release may store other reasons. */
export type AloneReason = 'first start' | 'restore' | 'recovery' | 'upgrade' | 'failover' | 'operator';

/** The capability of an agent that obeys `kornak.require_standby` as the leader. Kornak has it since 0.13.0, and Patroni lacks it. */
export const REQUIRE_STANDBY_CAPABILITY = 'require-standby';

type StandbySettings = Pick<DynamicConfig, 'synchronousMode' | 'synchronousModeStrict' | 'requireStandby'>;
type AloneView = Pick<ClusterView, 'alone' | 'term' | 'leader' | 'sync'>;

/**
 * The stored permission, if no other member has led since it was written. Patroni does not delete it when it takes over, but it
 * writes the leader key and /sync.
 */
export function alonePermission(view: AloneView | undefined): AlonePermission | undefined {
  const permission = view?.alone?.value;
  if (view === undefined || permission === undefined) return undefined;
  const leaders = [view.term.value?.name, view.leader?.name, view.sync.value.leader];
  return leaders.every((name) => name === undefined || name === permission.member) ? permission : undefined;
}

/** Whether commits would wait on a primary that has neither a standby nor a permission, such as the next one. */
export function needsStandby(config: StandbySettings | undefined): boolean {
  if (config === undefined || config.synchronousMode === 'off') return false;
  return config.synchronousModeStrict || config.requireStandby;
}

/** Whether commits wait on the current primary while it has no synchronous standby. Strict mode ignores the permission. */
export function holdsCommits(config: StandbySettings | undefined, view: AloneView | undefined): boolean {
  return needsStandby(config) && (config?.synchronousModeStrict === true || alonePermission(view) === undefined);
}

/** The same, seen from outside. Patroni ignores `kornak.require_standby`. */
export function leaderHoldsCommits(view: ClusterView | undefined): boolean {
  const config = view?.config.value;
  return holdsCommits(config, view) && (config?.synchronousModeStrict === true || leaderKnowsSetting(view));
}

export function leaderKnowsSetting(view: ClusterView | undefined): boolean {
  const leader = view?.members.find(({ name }) => name === view.leader?.name);
  return leader?.data.kornak?.can.includes(REQUIRE_STANDBY_CAPABILITY) === true;
}

/** The setting that makes commits wait without a standby, for messages. */
export function holdingSetting(config: StandbySettings | undefined): string {
  return config?.requireStandby === true && !config.synchronousModeStrict
    ? 'kornak.require_standby'
    : 'synchronous_mode_strict';
}
