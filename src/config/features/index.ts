// The settings of the features. They are declared here, because the agent validates them and never loads a feature's code.
// Each table is valid below `kornak:` in /config and in a member's file, and the host merges the two. Each is also validated alone,
// so a key that may come from the other place cannot be required. `fromEtcd: 'never'` restricts a key to the member's file.
import type { ValuesOf } from '../settings/declaration.ts';
import { ADMIN_SETTINGS } from './admin.ts';
import { ALERTS_SETTINGS } from './alerts.ts';
import { BACKUP_SETTINGS } from './backup.ts';
import { CACHE_SETTINGS } from './cache.ts';
import { CHECKSUMS_SETTINGS } from './checksums.ts';
import { CONSUL_SETTINGS } from './consul.ts';
import { DASHBOARD_SETTINGS } from './dashboard.ts';
import { DISK_SETTINGS } from './disk.ts';
import { DUMP_SETTINGS } from './dump.ts';
import { HISTORY_SETTINGS } from './history.ts';
import { LOCKS_SETTINGS } from './locks.ts';
import { IMPORT_SETTINGS } from './import.ts';
import { MONITOR_SETTINGS } from './monitor.ts';
import { PROBE_SETTINGS } from './probe.ts';
import { RESTORE_SETTINGS } from './restore.ts';
import { ROUTING_SETTINGS } from './routing.ts';
import { TABLES_SETTINGS } from './tables.ts';
import { UPGRADE_SETTINGS } from './upgrade.ts';

export const FEATURE_SETTINGS = {
  backup: BACKUP_SETTINGS,
  restore: RESTORE_SETTINGS,
  upgrade: UPGRADE_SETTINGS,
  dump: DUMP_SETTINGS,
  checksums: CHECKSUMS_SETTINGS,
  cache: CACHE_SETTINGS,
  tables: TABLES_SETTINGS,
  disk: DISK_SETTINGS,
  import: IMPORT_SETTINGS,
  routing: ROUTING_SETTINGS,
  locks: LOCKS_SETTINGS,
  consul: CONSUL_SETTINGS,
  alerts: ALERTS_SETTINGS,
  probe: PROBE_SETTINGS,
  monitor: MONITOR_SETTINGS,
  history: HISTORY_SETTINGS,
  admin: ADMIN_SETTINGS,
  dashboard: DASHBOARD_SETTINGS,
};

export type FeatureSettings = ValuesOf<typeof FEATURE_SETTINGS>;
export type FeatureName = keyof FeatureSettings;

export const FEATURE_NAMES = Object.keys(FEATURE_SETTINGS) as readonly FeatureName[];
