import type { CommandDefinition } from '../command-definition.ts';
import { acceptGapCommand } from './accept-gap/command.ts';
import { bootstrapCommand } from './bootstrap/command.ts';
import { connectCommand } from './connect/command.ts';
import { divergenceCommand } from './divergence/command.ts';
import { dsnCommand } from './dsn/command.ts';
import { editConfigCommand } from './edit-config/command.ts';
import { eventsCommand } from './events/command.ts';
import { explainCommand } from './explain/command.ts';
import { failoverCommand, switchoverCommand } from './failover/command.ts';
import { flushCommand } from './flush/command.ts';
import { historyCommand } from './history/command.ts';
import { listCommand, topologyCommand } from './list/command.ts';
import { operationsCommand } from './operations/command.ts';
import { pauseCommand, resumeCommand } from './pause/command.ts';
import { queryCommand } from './query/command.ts';
import { recoverCommand } from './recover/command.ts';
import { reinitCommand } from './reinit/command.ts';
import { reloadCommand } from './reload/command.ts';
import { removeCommand } from './remove/command.ts';
import { restartCommand } from './restart/command.ts';
import { showConfigCommand } from './show-config/command.ts';
import { demoteClusterCommand, promoteClusterCommand } from './standby-cluster/command.ts';
import { versionCommand } from './version/command.ts';

/** The commands that manage the cluster itself. Those of a feature are in its folder. */
export const CLUSTER_COMMANDS: readonly CommandDefinition[] = [
  listCommand,
  topologyCommand,
  historyCommand,
  eventsCommand,
  operationsCommand,
  connectCommand,
  dsnCommand,
  queryCommand,
  versionCommand,
  showConfigCommand,
  editConfigCommand,
  switchoverCommand,
  failoverCommand,
  reinitCommand,
  divergenceCommand,
  acceptGapCommand,
  recoverCommand,
  restartCommand,
  reloadCommand,
  flushCommand,
  pauseCommand,
  resumeCommand,
  demoteClusterCommand,
  promoteClusterCommand,
  removeCommand,
  bootstrapCommand,
  explainCommand,
];
