// Writes the first /config of a cluster, or restores a lost one.
import { isRecord } from '../../basics/json-record.ts';
import type { ClusterView } from '../../model/cluster.ts';
import type { Context } from '../context/context.ts';
import { LIMITS } from '../context/limits.ts';
import type { Ruling } from '../context/ruling.ts';

/**
 * A cluster that Kornak initializes is synchronous, has failsafe mode on and replaces slow standbys, unless the configuration file says
 * otherwise. Existing data gets none of this, because other members may already follow it.
 */
function initialConfig(ctx: Context, view: ClusterView): Readonly<Record<string, unknown>> {
  const { initialConfig: given, leavesSynchronousMode } = ctx.obs.self;
  const isNew = view.initialize.value === '' && view.bootstrapper === ctx.me;
  if (!isNew) return given;
  const { failsafe_mode = true } = given;
  const kornak = given['kornak'] ?? {};
  return {
    ...given,
    ...(leavesSynchronousMode !== true && { synchronous_mode: given['synchronous_mode'] ?? true }),
    failsafe_mode,
    kornak: isRecord(kornak) ? { replace_slow_standby: true, ...kornak } : kornak,
  };
}

/**
 * Re-creates a missing /config. One with invalid settings is left for the operator, and the last valid one stays in
 * effect.
 */
export function missingConfigWrite(ctx: Context): Ruling | undefined {
  const { view, mem } = ctx;
  if (view === undefined || view.config.raw !== undefined) return undefined;
  if (ctx.obs.postgres.data.kind !== 'cluster') return undefined;
  if (ctx.held === undefined && ctx.leader !== undefined) return undefined;
  // The damaged key may have held a pause, so only a member that knows its last value rewrites it.
  if (view.config.revision !== 0 && mem.lastConfig === undefined) return undefined;
  const value = mem.lastConfig?.raw ?? initialConfig(ctx, view);
  return {
    why: 'writing /config from the current configuration, because it is missing or not a JSON object',
    steps: [{ kind: 'writeConfig', value, revision: view.config.revision }],
    wakeInMs: LIMITS.paceMs,
  };
}
