// What an operation tells its operator if it leaves the primary without a synchronous standby.
import { needsStandby } from '../model/alone.ts';
import type { DynamicConfig } from '../settings/dynamic-config.ts';

/** For an operation that permits the primary to go on alone. Undefined in asynchronous mode, where it changes nothing. */
export function oneCopyNote(config: DynamicConfig | undefined): string | undefined {
  if (config === undefined || config.synchronousMode === 'off') return undefined;
  return config.synchronousModeStrict ? waitingNote(config) : 'Commits have one copy until a standby streams.';
}

/** For an operation that does not. Undefined if commits would not wait. */
export function waitingNote(config: DynamicConfig | undefined): string | undefined {
  if (!needsStandby(config)) return undefined;
  const command =
    config?.synchronousModeStrict === true ? 'edit-config -s synchronous_mode_strict=false' : 'continue-alone';
  return `Commits wait until a standby streams. To write without one, run "kornakctl ${command}".`;
}
