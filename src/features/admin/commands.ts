import type { CommandDefinition } from '../../ctl/command-definition.ts';
import { firewallCommand } from './cli/firewall/command.ts';
import { secretsCommand } from './cli/secrets/command.ts';
import { tlsCommand } from './cli/tls/command.ts';
import { tuneCommand } from './cli/tune/command.ts';
import { databaseCommand, userCommand } from './cli/users/command.ts';

export const ADMIN_COMMANDS: readonly CommandDefinition[] = [
  tuneCommand,
  databaseCommand,
  userCommand,
  secretsCommand,
  tlsCommand,
  firewallCommand,
];
