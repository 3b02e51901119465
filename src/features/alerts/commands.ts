import { CommanderError, InvalidArgumentError } from 'commander';
import { oneLine } from '../../core/basics/one-line.ts';
import { command, commandGroup, subcommand, type FlagsOf, type InputOf } from '../../ctl/command-definition.ts';
import type { Flags } from '../../ctl/option-types.ts';
import { CLUSTER, duration, FORMAT, JSON_OBJECT, MEMBER_URL, parsePort } from '../../ctl/shared-options.ts';

const UNKNOWN_EXIT = 3;

export const checkCommand = command('check [cluster]', {
  group: 'Watch and investigate',
  summary: 'Print one status line for Nagios, Icinga or Zabbix',
  description:
    'Print one line for Nagios, Icinga or Zabbix, and exit with 0 (OK), 1 (WARNING), 2 (CRITICAL) or 3 (UNKNOWN)',
  examples: ['--timeout 5s'],
  page: 'docs/monitor/alerts.md#nagios-icinga-and-zabbix',
  placement: 'reads',
  options: {
    '-t, --timeout <duration>': duration('answer within this time', '10s'),
    ...MEMBER_URL,
    ...JSON_OBJECT,
  },
  reportsUnreachable: true,
  configure: (check, { terminal }) =>
    check.exitOverride((error) => {
      if (error.exitCode === 0) throw error;
      terminal.out(`UNKNOWN - ${oneLine(error.message.replace(/^error: /, ''))}`);
      throw new CommanderError(UNKNOWN_EXIT, error.code, error.message);
    }),
}).runWithoutSession(async (input, { open, terminal }) =>
  (await import('./cli/check.ts')).check(input, open, terminal),
);

const list = subcommand('list', {
  summary: 'Show active alerts, silences, and the state of each channel',
  examples: ['--resolved'],
  placement: 'reads',
  options: { ...CLUSTER, ...FORMAT, '--resolved': 'also show recently resolved alerts', ...JSON_OBJECT },
}).run(async (flags, session) => (await import('./cli/list.ts')).list(flags, session));

const test = subcommand('test [channel]', {
  summary: 'Send a test notification from every member, and exit with 1 if any fails',
  examples: [''],
  placement: 'changes',
  options: { ...CLUSTER, '-m, --member <name>': 'send only from this member', '--json': 'print a JSON array' },
}).run(async (input, session) => (await import('./cli/manage.ts')).test(input, session));

const silence = subcommand('silence [alert]', {
  summary:
    'Suppress notifications for a while. The alert is all (the default) or a name from "kornakctl alerts runbook"',
  examples: ['member_down -m pg3 --for 2h'],
  placement: 'changes',
  options: {
    ...CLUSTER,
    '--for <duration>': duration('how long, such as 30min, 2h or 1d', '1h'),
    '-m, --member <name>': 'silence only alerts about this member',
    '--reason <text>': 'a note for other operators',
  },
}).run(async ({ alert = 'all', ...flags }, session) =>
  (await import('./cli/manage.ts')).silence(alert, flags, session),
);

const unsilence = subcommand('unsilence <id>', {
  summary: 'End a silence early',
  examples: ['ID'],
  placement: 'changes',
  options: CLUSTER,
}).run(async ({ id, ...flags }, session) => (await import('./cli/manage.ts')).unsilence(id, flags, session));

const runbook = subcommand('runbook [alert]', {
  summary:
    'Print what an alert or a finding of doctor means, whether data is at risk, and what to do. It needs no cluster',
  examples: ['no_primary'],
  placement: 'local',
}).runWithoutSession(async ({ alert }, { terminal }) => {
  terminal.out(await (await import('./cli/runbook.ts')).runbookText(alert));
  return 0;
});

const forget = subcommand('forget <member>', {
  summary: 'Resolve the alerts of a member that was removed on purpose',
  examples: ['pg4'],
  placement: 'changes',
  options: CLUSTER,
}).run(async ({ member, ...flags }, session) => (await import('./cli/manage.ts')).forget(member, flags, session));

const retry = subcommand('retry <id>', {
  summary: 'Resume background work that was suspended because it crashed a server',
  examples: ['3f9a01bc52'],
  placement: 'changes',
  options: CLUSTER,
}).run(async ({ id, ...flags }, session) => (await import('./cli/manage.ts')).retry(id, flags, session));

export const alertsCommand = commandGroup('alerts', {
  group: 'Watch and investigate',
  summary: 'Show, test and silence alerts, and read the runbook',
  page: 'docs/monitor/alerts.md',
  subcommands: [list, test, silence, unsilence, runbook, forget, retry],
});

const generate = subcommand('generate <dir>', {
  summary: 'Write a scrape configuration, alert rules and Grafana dashboards',
  examples: ['./monitoring'],
  placement: 'reads',
  arguments: { dir: { path: 'directory' } },
  options: {
    ...CLUSTER,
    '--exporter-port <port>': { help: 'port of postgres-exporter on each member', parse: parsePort, default: 9187 },
    '--no-exporter': 'leave out postgres-exporter and its dashboard',
    '--alertmanager <host:port>': { help: 'send alerts to this Alertmanager', parse: parseHostPort },
    '--ca-file <file>': { help: "CA certificate of the REST API, as a path on Prometheus' host", path: 'text' },
    '--cert-file <file>': { help: 'client certificate for the REST API, as a path on that host', path: 'text' },
    '--key-file <file>': { help: 'key of the client certificate, as a path on that host', path: 'text' },
    '--force': 'overwrite files that have different content',
  },
}).run(async ({ dir, ...flags }, session) => (await import('./cli/generate.ts')).generate(dir, flags, session));

export const monitoringCommand = commandGroup('monitoring', {
  group: 'Watch and investigate',
  summary: 'Generate files for Prometheus and Grafana',
  page: 'docs/monitor/monitoring.md',
  subcommands: [generate],
});

export type CheckOptions = InputOf<typeof checkCommand>;
export type ListOptions = FlagsOf<typeof list>;
export type TestOptions = InputOf<typeof test>;
export type SilenceOptions = FlagsOf<typeof silence>;
export type ClusterOption = Flags<typeof CLUSTER>;
export type GenerateOptions = FlagsOf<typeof generate>;

function parseHostPort(text: string): string {
  if (!/^[^\s/]+:\d{1,5}$/.test(text)) throw new InvalidArgumentError('It must be HOST:PORT, without a scheme.');
  return text;
}
