import { InvalidArgumentError } from 'commander';
import { type CommandDefinition, type GlobalOptions, withSession } from '../../ctl/command-definition.ts';
import { memberUrlOption } from '../../ctl/shared-options.ts';

interface DashboardFlags {
  readonly port?: number;
  readonly operator?: boolean;
  readonly memberUrl: readonly string[];
}

function portFrom(text: string): number {
  if (/^\d{1,5}$/.test(text) && Number(text) <= 65_535) return Number(text);
  throw new InvalidArgumentError('It must be a number from 0 to 65535.');
}

const dashboardCommand: CommandDefinition = (program, parts) => {
  program
    .command('dashboard [cluster]')
    .description('Serve the web dashboard on localhost until interrupted')
    .option('--port <number>', 'the port to listen on (default: 8009, or a free port if that is in use)', portFrom)
    .option('--operator', 'allow actions, and print a login that is valid for this run')
    .addOption(memberUrlOption())
    .action(
      withSession(program, parts, async (session, cluster: string | undefined, flags: DashboardFlags) => {
        const { serveLocally } = await import('./cli/local-dashboard.ts');
        const { configFile, dcs, dcsUrl } = program.opts<GlobalOptions>();
        const config = { configFile, dcsUrl: dcs ?? dcsUrl, isInsecure: false };
        const { port, operator, memberUrl: memberUrls } = flags;
        return serveLocally({ cluster, config, port, isOperator: operator === true, memberUrls }, session);
      }),
    );
};

const hashPasswordCommand: CommandDefinition = (program, { terminal, done }) => {
  program
    .command('hash-password')
    .description('Hash a password for kornak.dashboard.users, read from a prompt or standard input')
    .action(async () => {
      const { printPasswordHash } = await import('./cli/hash-password.ts');
      await printPasswordHash(terminal, process.stdin.isTTY);
      done(0);
    });
};

export const DASHBOARD_COMMANDS: readonly CommandDefinition[] = [dashboardCommand, hashPasswordCommand];
