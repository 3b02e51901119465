// The settings with which a member reads the repository of its own cluster, or of another one. Pure.
import { type BackupSettings, hasRepository } from '../../config/features/backup.ts';
import { featureSettingsOf, type FeatureSources } from '../../config/features/feature-settings.ts';
import { isRecord, type JsonRecord } from '../../core/basics/json-record.ts';
import { mergePatch } from '../../core/settings/merge-patch.ts';
import { HOST_ERRORS } from '../../errors/features/host.ts';
import { Refusal } from '../../system/refusal.ts';

/** The keys below `repository` that say where it is. */
const LOCATION = new Set([
  'path',
  'bucket',
  'endpoint',
  'region',
  'prefix',
  'uri_style',
  'account',
  'container',
  'host',
  'port',
]);

/**
 * `other` is another cluster's /config. Its repository is the one named there, or else this cluster's. Secrets and settings of the
 * host, such as `program`, come from this member's file.
 */
export function settingsFor({ local, shared }: FeatureSources, other?: JsonRecord): BackupSettings {
  if (other === undefined) return decoded(local, shared);
  const theirs = decoded({}, other);
  const backup = {
    subdirectory: theirs.subdirectory ?? null,
    second: { subdirectory: theirs.second.subdirectory ?? null },
  };
  const settings = hasRepository(theirs)
    ? decoded(withoutLocation(local), other)
    : decoded(local, mergePatch(shared, { kornak: { backup } }).value);
  return { ...settings, stanza: theirs.stanza };
}

/** Also leaves out nulls, which would delete the other cluster's keys. */
function withoutLocation(map: JsonRecord): JsonRecord {
  const kept = Object.entries(map).filter(([key, value]) => !LOCATION.has(key) && value !== null);
  return Object.fromEntries(kept.map(([key, value]) => [key, isRecord(value) ? withoutLocation(value) : value]));
}

function decoded(local: JsonRecord, shared: JsonRecord): BackupSettings {
  const result = featureSettingsOf({ local, shared }, 'backup');
  if ('settings' in result) return result.settings;
  throw new Refusal(HOST_ERRORS.invalidSettings({ feature: 'backup', detail: result.errors.join('; ') }));
}
