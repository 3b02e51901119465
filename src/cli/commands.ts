import type { CommandDefinition } from '../ctl/command-definition.ts';
import { CLUSTER_COMMANDS } from '../ctl/commands/index.ts';
import { ALERTS_COMMANDS } from '../features/alerts/commands.ts';
import { BACKUP_COMMANDS } from '../features/backup/commands.ts';
import { DASHBOARD_COMMANDS } from '../features/dashboard/commands.ts';
import { DISK_COMMANDS } from '../features/disk/commands.ts';
import { DUMP_COMMANDS } from '../features/dump/commands.ts';
import { IMPORT_COMMANDS } from '../features/import/commands.ts';
import { MIGRATE_COMMANDS } from '../features/migrate/commands.ts';
import { MONITOR_COMMANDS } from '../features/monitor/commands.ts';
import { PROBE_COMMANDS } from '../features/probe/commands.ts';
import { RESTORE_COMMANDS } from '../features/restore/commands.ts';
import { ROUTING_COMMANDS } from '../features/routing/commands.ts';
import { UPGRADE_COMMANDS } from '../features/upgrade/commands.ts';
import { ADMIN_COMMANDS } from '../features/admin/commands.ts';
import { SETUP_COMMANDS } from '../setup/commands.ts';

/** Every command. Its place in `--help` and its examples are in help-topics.ts, and its page in manual-pages.ts. */
export const COMMANDS: readonly CommandDefinition[] = [
  ...CLUSTER_COMMANDS,
  ...MONITOR_COMMANDS,
  ...ALERTS_COMMANDS,
  ...PROBE_COMMANDS,
  ...DISK_COMMANDS,
  ...BACKUP_COMMANDS,
  ...RESTORE_COMMANDS,
  ...UPGRADE_COMMANDS,
  ...DUMP_COMMANDS,
  ...IMPORT_COMMANDS,
  ...ROUTING_COMMANDS,
  ...ADMIN_COMMANDS,
  ...SETUP_COMMANDS,
  ...MIGRATE_COMMANDS,
  ...DASHBOARD_COMMANDS,
];
