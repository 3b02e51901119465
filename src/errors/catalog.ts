// Every error that a user can meet. `npm run generate` writes docs/reference/errors.md from this list.
import { AGENT_ERRORS } from './agent.ts';
import { ALONE_ERRORS } from './alone.ts';
import { API_ERRORS } from './api.ts';
import { CLUSTER_SWITCH_ERRORS } from './cluster-switch.ts';
import { CONFIG_ERRORS } from './config.ts';
import { CTL_ERRORS } from './ctl.ts';
import { PSQL_ERRORS } from './ctl/psql.ts';
import { REMOTE_ERRORS } from './ctl/remote.ts';
import { DEMO_ERRORS } from './demo.ts';
import { ETCD_ERRORS } from './etcd.ts';
import { ADMIN_ERRORS } from './features/admin.ts';
import { ADOPT_ERRORS } from './features/adopt.ts';
import { ALERTS_ERRORS } from './features/alerts.ts';
import { BACKUP_ERRORS } from './features/backup.ts';
import { CACHE_ERRORS } from './features/cache.ts';
import { CONSUL_ERRORS } from './features/consul.ts';
import { DASHBOARD_ERRORS } from './features/dashboard.ts';
import { DRILL_ERRORS } from './features/drill.ts';
import { DISK_ERRORS } from './features/disk.ts';
import { DUMP_ERRORS } from './features/dump.ts';
import { HOST_ERRORS } from './features/host.ts';
import { IMPORT_ERRORS } from './features/import.ts';
import { MIGRATE_ERRORS } from './features/migrate.ts';
import { MONITOR_ERRORS } from './features/monitor.ts';
import { PREFLIGHT_ERRORS } from './features/preflight.ts';
import { PROBE_ERRORS } from './features/probe.ts';
import { RECOVER_ERRORS } from './features/recover.ts';
import { REBUILD_ERRORS } from './features/rebuild.ts';
import { RESTORE_ERRORS } from './features/restore.ts';
import { ROUTING_ERRORS } from './features/routing.ts';
import { SECRETS_ERRORS } from './features/secrets.ts';
import { REMOVAL_ERRORS } from './features/node-removal.ts';
import { SETUP_ERRORS } from './features/setup.ts';
import { CHECKOUT_ERRORS, TEAM_ERRORS } from './features/team.ts';
import { UPGRADE_ERRORS } from './features/upgrade.ts';
import { WINDOW_ERRORS } from './features/window.ts';
import { HA_ERRORS } from './ha.ts';
import { OPERATION_ERRORS } from './operations.ts';
import { POSTGRES_ERRORS } from './postgres.ts';
import type { ErrorTemplate } from './problem.ts';
import { DAMAGED_WAL_ERRORS } from './damaged-wal.ts';
import { QUORUM_ERRORS } from './quorum.ts';
import { REPLICATION_ERRORS } from './replication.ts';
import { RUNTIME_ERRORS } from './runtime.ts';

export interface ErrorArea {
  readonly title: string;
  /** Every code in the area starts with this. */
  readonly prefix: string;
  readonly errors: Readonly<Record<string, { readonly template: ErrorTemplate }>>;
}

export const ERROR_AREAS: readonly ErrorArea[] = [
  { title: 'Starting and running the agent', prefix: 'KN1', errors: AGENT_ERRORS },
  { title: 'kornakctl', prefix: 'KN2', errors: { ...CTL_ERRORS, ...REMOTE_ERRORS, ...PSQL_ERRORS } },
  { title: 'Migrating from Patroni', prefix: 'KN23', errors: MIGRATE_ERRORS },
  { title: 'Adopting a running server', prefix: 'KN24', errors: ADOPT_ERRORS },
  { title: 'Switching between two clusters', prefix: 'KN25', errors: CLUSTER_SWITCH_ERRORS },
  { title: 'Recovering from the loss of etcd', prefix: 'KN26', errors: RECOVER_ERRORS },
  { title: 'Lost secrets, and rebuilding from backups', prefix: 'KN27', errors: REBUILD_ERRORS },
  { title: 'Replacing secrets', prefix: 'KN275', errors: SECRETS_ERRORS },
  { title: 'Sharing secrets in a team', prefix: 'KN276', errors: TEAM_ERRORS },
  { title: 'Sharing the cluster file in a team', prefix: 'KN277', errors: CHECKOUT_ERRORS },
  { title: 'The fire drill', prefix: 'KN28', errors: DRILL_ERRORS },
  { title: 'Updating whole machines', prefix: 'KN295', errors: WINDOW_ERRORS },
  { title: 'Configuration', prefix: 'KN3', errors: CONFIG_ERRORS },
  { title: 'REST API', prefix: 'KN4', errors: API_ERRORS },
  { title: 'PostgreSQL and its data directory', prefix: 'KN5', errors: POSTGRES_ERRORS },
  { title: 'etcd', prefix: 'KN6', errors: ETCD_ERRORS },
  { title: 'Leadership, failover and replication', prefix: 'KN7', errors: { ...HA_ERRORS, ...RUNTIME_ERRORS } },
  {
    title: 'Bootstrap, replication and repair',
    prefix: 'KN8',
    errors: { ...REPLICATION_ERRORS, ...DAMAGED_WAL_ERRORS, ...QUORUM_ERRORS, ...ALONE_ERRORS },
  },
  { title: 'The demo', prefix: 'KN9', errors: DEMO_ERRORS },
  { title: 'The feature host', prefix: 'KN00', errors: HOST_ERRORS },
  { title: 'Long operations', prefix: 'KN00', errors: OPERATION_ERRORS },
  { title: 'Backups and the WAL archive', prefix: 'KN01', errors: BACKUP_ERRORS },
  { title: 'Restore', prefix: 'KN02', errors: RESTORE_ERRORS },
  { title: 'Major upgrades', prefix: 'KN02', errors: UPGRADE_ERRORS },
  { title: 'Logical dumps', prefix: 'KN03', errors: DUMP_ERRORS },
  { title: 'Imports', prefix: 'KN03', errors: IMPORT_ERRORS },
  { title: 'Routing', prefix: 'KN04', errors: ROUTING_ERRORS },
  { title: 'Consul', prefix: 'KN049', errors: CONSUL_ERRORS },
  { title: 'Alerts', prefix: 'KN05', errors: ALERTS_ERRORS },
  { title: 'Cache warming and preparation', prefix: 'KN05', errors: CACHE_ERRORS },
  { title: 'The client probe', prefix: 'KN05', errors: PROBE_ERRORS },
  { title: 'Statistics, logs and doctor', prefix: 'KN06', errors: MONITOR_ERRORS },
  { title: 'Full disks', prefix: 'KN06', errors: DISK_ERRORS },
  { title: 'Tuning, users, TLS and firewall', prefix: 'KN07', errors: ADMIN_ERRORS },
  { title: 'Installation', prefix: 'KN08', errors: { ...SETUP_ERRORS, ...PREFLIGHT_ERRORS, ...REMOVAL_ERRORS } },
  { title: 'The dashboard', prefix: 'KN09', errors: DASHBOARD_ERRORS },
];
