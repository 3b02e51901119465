import type { StandbySlotsMode } from '../../model/job.ts';
import type { DynamicConfig } from '../../settings/dynamic-config.ts';
import { standbySlotsFor, standbySlotsMode } from '../../slots/standby-slots.ts';
import { settingsWith } from '../actions/settings.ts';
import { LIMITS } from '../context/limits.ts';
import type { Leading, Task } from './task.ts';

const OVERRIDE_AGAIN_MS = 10_000;

/** There is no default while commits wait for no standby. */
function modeToCorrect(config: DynamicConfig, syncNames: string): StandbySlotsMode | undefined {
  const mode = standbySlotsMode(config);
  return mode === 'default' && (syncNames === '' || config.synchronousMode === 'off') ? undefined : mode;
}

/**
 * Rewrites `synchronized_standby_slots` after a synchronous standby's slot was created or dropped. The default is tried once for each
 * difference, because an explicit value takes precedence. An override is repeated, because ALTER SYSTEM may be too.
 */
export function standbySlotsTask({ ctx, held, primary }: Leading): Task | undefined {
  const { config, mem } = ctx;
  const { standbySlots, sync, slots } = primary;
  const mode = modeToCorrect(config, sync.names);
  if (standbySlots === undefined || mode === undefined) return undefined;
  // During a reload, the reported synchronous_standby_names may be outdated, and must not be written back.
  const setMs = Math.max(mem.syncNamesSetMs ?? 0, held.takenMs);
  if (ctx.nowMs - setMs < LIMITS.reloadMs || (mem.syncNamesSet ?? sync.names) !== sync.names) return undefined;
  const wanted = standbySlotsFor(
    mode,
    sync.names,
    slots.map(({ name }) => name),
  ).join();
  const round = mode === 'override' ? Math.floor(ctx.nowMs / OVERRIDE_AGAIN_MS) : 0;
  const standbySlotsTried = `${setMs} ${wanted} ${round}`;
  if (wanted === standbySlots.join() || mem.standbySlotsTried === standbySlotsTried) return undefined;
  return {
    why: 'updating synchronized_standby_slots',
    level: 'DEBUG',
    steps: [{ kind: 'applySettings', settings: settingsWith(ctx, sync.names || undefined) }],
    memory: { standbySlotsTried },
  };
}
