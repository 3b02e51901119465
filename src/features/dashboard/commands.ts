import { InvalidArgumentError } from 'commander';
import { command } from '../../ctl/command-definition.ts';
import { MEMBER_URL } from '../../ctl/shared-options.ts';

export const dashboardCommand = command('dashboard [cluster]', {
  group: 'Watch and investigate',
  summary: 'Serve the web dashboard on this machine',
  description: 'Serve the web dashboard on localhost until interrupted, and print a login that is valid for this run',
  examples: ['--operator'],
  page: 'docs/monitor/dashboard.md',
  placement: 'reads',
  options: {
    '--port <number>': {
      help: 'the port to listen on (default: 8009, or a free port if that is in use)',
      parse: portFrom,
    },
    '--operator': 'allow actions with the printed login',
    '--endpoints-file <path>': {
      help: "a copy of a node's /etc/kornak/endpoints.json, from which the Connect page takes the proxies",
      path: 'input',
    },
    ...MEMBER_URL,
  },
}).run(
  async (
    { cluster, port, operator: isOperator = false, memberUrl: memberUrls, endpointsFile },
    session,
    { globals },
  ) => {
    const { serveLocally } = await import('./cli/local-dashboard.ts');
    const config = { configFile: globals.configFile, dcsUrl: globals.dcs ?? globals.dcsUrl, isInsecure: false };
    return serveLocally({ cluster, config, port, isOperator, memberUrls, endpointsFile }, session);
  },
);

export const hashPasswordCommand = command('hash-password', {
  group: 'Access and proxies',
  summary: 'Hash a password for the dashboard',
  description: 'Hash a password for kornak.dashboard.users, read from a prompt or standard input',
  examples: [''],
  page: 'docs/install/by-hand.md#the-dashboard',
  placement: 'local',
  ignoresGlobals: true,
}).runWithoutSession(async (_input, { terminal }) => {
  await (await import('./cli/hash-password.ts')).printPasswordHash(terminal, process.stdin.isTTY);
  return 0;
});

function portFrom(text: string): number {
  if (/^\d{1,5}$/.test(text) && Number(text) <= 65_535) return Number(text);
  throw new InvalidArgumentError('It must be a number from 0 to 65535.');
}
