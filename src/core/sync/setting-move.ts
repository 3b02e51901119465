import type { SyncMove, SyncContext } from './sync-move.ts';
import { isSameName, parseSyncNames } from './sync-names.ts';

/** A change of `synchronous_standby_names`: one to apply now, one that must wait, or none. */
export interface SettingMove {
  readonly now?: Pick<SyncMove, 'setNames' | 'mark'>;
  readonly wait?: string;
}

/** The server's setting is already equivalent to `wanted`. */
function says(text: string, wanted: string): boolean {
  if (text === wanted) return true;
  const there = parseSyncNames(text);
  const here = parseSyncNames(wanted);
  const isSame = there.names.every((name) => here.names.some((other) => isSameName(other, name)));
  const isMeant = there.readable && there.method === here.method && there.count === here.count;
  return isMeant && isSame && there.names.length > 0 && there.names.length === here.names.length;
}

/** `text` is the setting for any `count` of `names`, or undefined for no standby. The caller handles strict mode. */
export function settingMove(
  { input }: SyncContext,
  wanted: { readonly names: readonly string[]; readonly count: number },
  text: string | undefined,
): SettingMove {
  const inServer = input.primary.sync.names;
  if (says(inServer, text ?? '')) return {};
  // The checkpointer decides whether commits wait at all, and it does not reload settings during a forced checkpoint.
  if (inServer === '' && wanted.names.length > 0 && input.checkpointRuns)
    return { wait: 'waiting for the checkpoint to finish before adding the first synchronous standby' };
  return { now: { setNames: text ?? null, mark: null } };
}
