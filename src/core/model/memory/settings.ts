import type { DynamicConfig } from '../../settings/dynamic-config.ts';
import type { GateStep } from '../collation-gate.ts';
import type { Lsn } from '../lsn.ts';
import type { PendingRestart } from '../restart.ts';

/** The test of a configuration change, which PostgreSQL must pass before it gets the new settings. */
export interface SettingsTest {
  /** Revision of /config. */
  readonly revision: number;
  readonly sinceMs: number;
  /** undefined: it is still running. */
  readonly endedMs: number | undefined;
}

export interface RejectedConfig {
  /** This member has never had a valid version, so it does not acquire the leader lock. */
  readonly barsLock: boolean;
  readonly inEffect: DynamicConfig;
}

/** The configuration, and how much of it PostgreSQL has applied. */
export interface SettingsMemory {
  /** The last valid /config. It stays in effect while the key is absent or invalid. */
  readonly lastConfig: DynamicConfig | undefined;
  /** Set while /config is invalid. */
  readonly rejectedConfig: RejectedConfig | undefined;
  /** Revision of /config that was last applied to the server. */
  readonly appliedConfig: number | undefined;
  /** Revision of the local file that was applied with it. */
  readonly appliedLocal: number | undefined;
  /** Identifies the last correction of `synchronized_standby_slots`. */
  readonly standbySlotsTried: string;
  /** Whether `hot_standby_feedback` was forced on at that time. */
  readonly appliedFeedback: boolean;
  /** The last plan included a step that applies settings. */
  readonly gaveSettings: boolean;
  /** As the server last reported it. Kept while the server does not answer. */
  readonly pendingRestart: PendingRestart | undefined;
  /** The latest one. */
  readonly settingsTest: SettingsTest | undefined;
  /** The end of the WAL before rule L37 restarted the elected standby. */
  readonly electedWith: { readonly term: number; readonly lsn: Lsn } | undefined;
  /** The last restart by rule T67. */
  readonly gateRestart: { readonly step: GateStep; readonly atMs: number } | undefined;
}

export const INITIAL_SETTINGS_MEMORY: SettingsMemory = {
  lastConfig: undefined,
  rejectedConfig: undefined,
  appliedConfig: undefined,
  appliedLocal: undefined,
  appliedFeedback: false,
  standbySlotsTried: '',
  gaveSettings: false,
  pendingRestart: undefined,
  settingsTest: undefined,
  electedWith: undefined,
  gateRestart: undefined,
};
