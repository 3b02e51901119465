import { carriesSlots } from '../../slots/carried-slots.ts';
import { standbySlotsFor } from '../../slots/standby-slots.ts';
import { settingsWith } from '../actions/settings.ts';
import { LIMITS } from '../context/limits.ts';
import type { Leading, Task } from './task.ts';

/**
 * Rewrites `synchronized_standby_slots` after a synchronous standby's slot was created or dropped. Each difference is tried once,
 * because an explicit value takes precedence.
 */
export function standbySlotsTask({ ctx, held, primary }: Leading): Task | undefined {
  const { config, mem } = ctx;
  const { standbySlots, sync, slots } = primary;
  if (standbySlots === undefined || sync.names === '' || !carriesSlots(config) || config.synchronousMode === 'off')
    return undefined;
  // During a reload, the reported synchronous_standby_names may be outdated, and must not be written back.
  const setMs = Math.max(mem.syncNamesSetMs ?? 0, held.takenMs);
  if (ctx.nowMs - setMs < LIMITS.reloadMs || (mem.syncNamesSet ?? sync.names) !== sync.names) return undefined;
  const wanted = standbySlotsFor(
    sync.names,
    slots.map(({ name }) => name),
  ).join();
  const standbySlotsTried = `${setMs} ${wanted}`;
  if (wanted === standbySlots.join() || mem.standbySlotsTried === standbySlotsTried) return undefined;
  return {
    why: 'updating synchronized_standby_slots',
    level: 'DEBUG',
    steps: [{ kind: 'applySettings', settings: settingsWith(ctx, sync.names) }],
    memory: { standbySlotsTried },
  };
}
