import type { CommandDefinition } from '../ctl/command-definition.ts';
import { acceptGapCommand } from '../ctl/commands/accept-gap/command.ts';
import { bootstrapCommand } from '../ctl/commands/bootstrap/command.ts';
import { connectCommand } from '../ctl/commands/connect/command.ts';
import { continueAloneCommand } from '../ctl/commands/continue-alone/command.ts';
import { divergenceCommand } from '../ctl/commands/divergence/command.ts';
import { dsnCommand } from '../ctl/commands/dsn/command.ts';
import { editConfigCommand } from '../ctl/commands/edit-config/command.ts';
import { eventsCommand } from '../ctl/commands/events/command.ts';
import { explainCommand } from '../ctl/commands/explain/command.ts';
import { failoverCommand, switchoverCommand } from '../ctl/commands/failover/command.ts';
import { flushCommand } from '../ctl/commands/flush/command.ts';
import { historyCommand } from '../ctl/commands/history/command.ts';
import { listCommand, topologyCommand } from '../ctl/commands/list/command.ts';
import { operationsCommand } from '../ctl/commands/operations/command.ts';
import { pauseCommand, resumeCommand } from '../ctl/commands/pause/command.ts';
import { queryCommand } from '../ctl/commands/query/command.ts';
import { recoverCommand } from '../ctl/commands/recover/command.ts';
import { reinitCommand } from '../ctl/commands/reinit/command.ts';
import { reloadCommand } from '../ctl/commands/reload/command.ts';
import { removeCommand } from '../ctl/commands/remove/command.ts';
import { restartCommand } from '../ctl/commands/restart/command.ts';
import { showConfigCommand } from '../ctl/commands/show-config/command.ts';
import { demoteClusterCommand, promoteClusterCommand } from '../ctl/commands/standby-cluster/command.ts';
import { versionCommand } from '../ctl/commands/version/command.ts';
import { firewallCommand } from '../features/admin/cli/firewall/command.ts';
import { secretsCommand } from '../features/admin/cli/secrets/command.ts';
import { tlsCommand } from '../features/admin/cli/tls/command.ts';
import { tuneCommand } from '../features/admin/cli/tune/command.ts';
import { databaseCommand, userCommand } from '../features/admin/cli/users/command.ts';
import { alertsCommand, checkCommand, monitoringCommand } from '../features/alerts/commands.ts';
import { backupCommand } from '../features/backup/commands.ts';
import { dashboardCommand, hashPasswordCommand } from '../features/dashboard/commands.ts';
import { releaseReserveCommand } from '../features/disk/commands.ts';
import { dumpCommand } from '../features/dump/commands.ts';
import { importCommand } from '../features/import/commands.ts';
import { migrateCommand } from '../features/migrate/commands.ts';
import { psqlCommand } from '../features/monitor/cli/psql/command.ts';
import { statsCommand } from '../features/monitor/cli/stats-command.ts';
import { doctorCommand, logsCommand, sessionsCommand } from '../features/monitor/commands.ts';
import { probeCommand } from '../features/probe/commands.ts';
import { restoreCommand } from '../features/restore/commands.ts';
import { haproxyCommand, pgbouncerCommand, routingCommand } from '../features/routing/commands.ts';
import { upgradeCommand } from '../features/upgrade/commands.ts';
import { setupCommand } from '../setup/commands.ts';

/** Every top-level command, in the order of the help. */
export const COMMANDS: readonly CommandDefinition[] = [
  listCommand,
  doctorCommand,
  connectCommand,
  psqlCommand,
  switchoverCommand,
  restartCommand,
  sessionsCommand,
  logsCommand,
  operationsCommand,
  backupCommand,
  restoreCommand,
  dumpCommand,
  dashboardCommand,
  alertsCommand,
  statsCommand,
  explainCommand,
  eventsCommand,
  historyCommand,
  topologyCommand,
  probeCommand,
  checkCommand,
  monitoringCommand,
  recoverCommand,
  failoverCommand,
  continueAloneCommand,
  reinitCommand,
  divergenceCommand,
  acceptGapCommand,
  releaseReserveCommand,
  pauseCommand,
  resumeCommand,
  flushCommand,
  promoteClusterCommand,
  demoteClusterCommand,
  showConfigCommand,
  editConfigCommand,
  reloadCommand,
  tuneCommand,
  databaseCommand,
  userCommand,
  queryCommand,
  dsnCommand,
  secretsCommand,
  tlsCommand,
  firewallCommand,
  hashPasswordCommand,
  routingCommand,
  haproxyCommand,
  pgbouncerCommand,
  setupCommand,
  importCommand,
  upgradeCommand,
  migrateCommand,
  bootstrapCommand,
  removeCommand,
  versionCommand,
];
