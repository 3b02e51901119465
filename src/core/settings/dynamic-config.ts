import { isRecord } from '../basics/json-record.ts';
import { readSettings, type ValuesOf } from './declaration.ts';
import { DYNAMIC_SETTINGS } from './dynamic-settings.ts';
import type { SettingMap, SettingReader } from './read-settings.ts';
import { type SettingProblem, settingProblemToText } from './setting-problem.ts';
import { fitTimings } from './timings.ts';

export type { SynchronousMode } from './dynamic-settings.ts';

/**
 * The configuration that all members share, stored in `/config` and initialized from `bootstrap.dcs`. Its fields are declared in
 * dynamic-settings.ts. Every field has a usable value: an invalid one is replaced by its default.
 */
export interface DynamicConfig extends ValuesOf<typeof DYNAMIC_SETTINGS> {
  /** The document as it was read, including unknown keys. */
  readonly raw: SettingMap;
}

export interface DecodedDynamicConfig {
  readonly config: DynamicConfig;
  /** `problems` as lines for the log. */
  readonly warnings: readonly string[];
  readonly problems: readonly SettingProblem[];
  /** The document is unusable, so keep the current configuration. `config` has defaults in place of the invalid values. */
  readonly rejected: boolean;
}

/** A standby cluster acknowledges no commits, and its timelines are those of the cluster it follows. */
const OFF_IN_STANDBY_CLUSTER = { synchronousMode: 'off', primaryRaceBackoffMs: 0, checkTimeline: false } as const;

/** Decodes the document of `/config` or `bootstrap.dcs`. Never throws. */
export function decodeDynamicConfig(json: unknown): DecodedDynamicConfig {
  const problems: SettingProblem[] = [];
  const raw = isRecord(json) ? json : {};
  if (!isRecord(json))
    problems.push({ path: [], value: undefined, reason: 'the configuration must be a map', severity: 'rejects' });
  const reader: SettingReader = { map: raw, path: [], problems };
  const values = readSettings(DYNAMIC_SETTINGS, reader);
  const config: DynamicConfig = {
    ...values,
    ...fitTimings(values, reader),
    ...(values.standbyCluster === undefined ? {} : OFF_IN_STANDBY_CLUSTER),
    raw,
  };
  return {
    config,
    problems,
    warnings: problems.map(settingProblemToText),
    rejected: problems.some((problem) => problem.severity === 'rejects'),
  };
}
