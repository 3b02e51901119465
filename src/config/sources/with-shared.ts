// Merges the `postgresql` section of the dynamic configuration with a member's own. A local key replaces the dynamic one entirely.
import { isRecord } from '../../core/basics/json-record.ts';
import type { SettingMap } from '../../core/settings/read-settings.ts';
import { type ConfigDocument, mapAt } from './config-document.ts';
import { decodeLocalConfig } from '../decode/decode-local-config.ts';
import { formatFinding } from '../finding.ts';
import { postgresqlKeys } from '../sections/postgresql.ts';
import { LOCAL_ONLY } from '../settings/known-keys.ts';
import type { LocalConfig } from '../local-config.ts';

export interface Combined {
  /** undefined: the member's own configuration is invalid. */
  readonly config: LocalConfig | undefined;
  /** The dynamic keys that are applied. */
  readonly taken: SettingMap;
  /** Problems with dynamic keys. */
  readonly warnings: readonly string[];
}

/** The core reads these from /config itself, and parameters are merged one by one. */
const NOT_TAKEN = /^(parameters|use_slots|use_pg_rewind|remove_data_directory_on_\w+)$/;
/** These keys select programs that run with the agent's privileges, or files that it writes. */
const AS_THE_AGENT = postgresqlKeys(({ fromEtcd }) => fromEtcd === 'unprivileged');

export function postgresqlOf(document: SettingMap): SettingMap {
  return isRecord(document['postgresql']) ? document['postgresql'] : {};
}

/** Invalid dynamic keys are ignored. Write access to etcd must not give root access to the host. */
export function withShared(document: ConfigDocument, section: SettingMap, isRoot: boolean): Combined {
  const own = mapAt(document, ['postgresql']);
  const offered = Object.keys(section).filter(
    (key) => section[key] !== null && (own[key] ?? null) === null && !LOCAL_ONLY.includes(key) && !NOT_TAKEN.test(key),
  );
  const barred = offered.filter((key) => isRoot && AS_THE_AGENT.includes(key));
  const decoded = (keys: readonly string[]) => {
    const taken = Object.fromEntries(keys.map((key) => [key, section[key]]));
    return {
      taken,
      ...decodeLocalConfig({ map: { ...document.map, postgresql: { ...own, ...taken } }, places: new Map() }),
    };
  };
  const warnings = barred.map(
    (key) => `postgresql.${key}: is ignored in /config because the agent runs as root; set it in the member's file`,
  );
  // One invalid key can hide errors in others, so repeat until no errors remain. Each round drops at least one key.
  for (let keys = offered.filter((key) => !barred.includes(key)); ;) {
    const { config, taken, findings } = decoded(keys);
    const ofShared = findings.filter(({ path }) => keysAbove(path).some((key) => Object.hasOwn(taken, key)));
    const errors = ofShared.filter(({ severity }) => severity === 'error');
    if (errors.length === 0)
      return {
        config: config ?? decoded([]).config,
        taken: config === undefined ? {} : taken,
        warnings: [...warnings, ...ofShared.map(formatFinding)],
      };
    warnings.push(...errors.map((found) => formatFinding({ ...found, reason: `${found.reason}; ignored` })));
    const invalid = new Set(errors.flatMap(({ path }) => keysAbove(path)));
    keys = keys.filter((key) => !invalid.has(key));
  }
}

/** The keys of `postgresql` that a dotted path may lie below. There can be several, because a key may contain dots. */
function keysAbove(path: string): readonly string[] {
  const [section, ...parts] = path.split('.');
  return section === 'postgresql' ? parts.map((_, index) => parts.slice(0, index + 1).join('.')) : [];
}
