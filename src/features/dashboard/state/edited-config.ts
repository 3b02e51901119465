// The dynamic configuration as the editor has it. Maintenance mode is left out, so that a pause or a resume does not outdate a draft.
import { isDeepStrictEqual } from 'node:util';
import type { SettingMap } from '../../../core/settings/read-settings.ts';

export function withoutPause({ pause: _pause, ...settings }: SettingMap): SettingMap {
  return settings;
}

/** A draft keeps the current maintenance mode, unless it sets one. */
export function withPauseOf({ pause }: SettingMap, draft: SettingMap): SettingMap {
  return pause === undefined ? draft : { pause, ...draft };
}

export class EditedRevisions {
  #last: { readonly settings: SettingMap; readonly revision: number } | undefined;

  /** The first revision seen that differs from this one at most in maintenance mode. */
  of(stored: SettingMap, revision: number): number {
    const settings = withoutPause(stored);
    if (this.#last !== undefined && isDeepStrictEqual(this.#last.settings, settings)) return this.#last.revision;
    if (revision > (this.#last?.revision ?? 0)) this.#last = { settings, revision };
    return revision;
  }
}
