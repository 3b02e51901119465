import { mergePatch } from '../../core/settings/merge-patch.ts';
import { isRecord } from '../../core/basics/json-record.ts';
import type { SettingMap } from '../../core/settings/read-settings.ts';

/** Moves keys from their positions in early Patroni versions, which some images still use, to their current positions. */
export function withoutOlderForms(map: SettingMap): SettingMap {
  const { postgresql: section } = map;
  if (!isRecord(section)) return map;
  const { name, scope: _, pg_rewind: rewind, ...rest } = section;
  const named = name === undefined ? map : { name, ...map };
  const { superuser, replication, ...others } = rest;
  const { authentication } = rest;
  if (isRecord(authentication) && rewind !== undefined)
    return { ...named, postgresql: { ...rest, authentication: { superuser: rewind, ...authentication } } };
  if (authentication !== undefined || (superuser ?? replication) === undefined) return { ...named, postgresql: rest };
  const moved = {
    authentication: { superuser: superuser ?? rewind, replication },
    use_pg_rewind: rewind !== undefined,
  };
  return { ...named, postgresql: mergePatch(others, moved).value };
}
