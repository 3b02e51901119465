// Evaluates the generated rules with promtool, on made-up series.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { monitoringFiles } from '../../../src/features/alerts/cli/generate.ts';
import { runbookText } from '../../../src/features/alerts/cli/runbook.ts';
import { ALERT_NAMES, CONDITIONS } from '../../../src/features/health/catalog.ts';
import { run } from '../../../src/local/process/run.ts';
import { alertSettings } from '../../support/alert-builders.ts';
import { HAS_PROMETHEUS, scratchDirectory } from '../../support/prometheus.ts';

interface Rule {
  readonly alert: string;
  readonly annotations: { readonly runbook: string };
}

/** Series by `MEMBER METRIC`, in promtool's notation, with one sample every 10 s. */
type Series = Readonly<Record<string, string | undefined>>;

const SAMPLES = 140;
const constant = (value: number): string => `${value}+0x${SAMPLES}`;
const FILES = monitoringFiles(
  'main "x"',
  [
    { name: 'no', apiUrl: new URL('https://[::1]:8008/patroni') },
    { name: 'b\n"{{', apiUrl: new URL('http://db.example.com:8008/patroni') },
  ],
  { exporter: true, exporterPort: 9187, alertmanager: 'localhost:9093' },
  alertSettings(),
);
const RULES = (parse(FILES['kornak.rules.yml'] ?? '') as { groups: { rules: Rule[] }[] }).groups.flatMap(
  ({ rules }) => rules,
);

function memberSeries(name: string, isPrimary: boolean): Series {
  const values = {
    up: 1,
    patroni_postgres_running: 1,
    patroni_primary: Number(isPrimary),
    patroni_standby_leader: 0,
    patroni_replica: Number(!isPrimary),
    patroni_postgres_streaming: Number(!isPrimary),
    patroni_xlog_location: isPrimary ? 1e9 : 0,
    patroni_xlog_received_location: isPrimary ? 0 : 1e9,
    patroni_xlog_replayed_location: isPrimary ? 0 : 1e9 - 1000,
    'kornak_alert_firing alert="no_primary"': 0,
  };
  const constants = Object.entries(values).map(([metric, value]) => [`${name} ${metric}`, constant(value)] as const);
  return { ...Object.fromEntries(constants), [`${name} patroni_dcs_last_seen`]: `1+10x${SAMPLES}` };
}

const HEALTHY = { ...memberSeries('a', true), ...memberSeries('b', false) };
const STANDBY_LEADER = {
  ...memberSeries('a', false),
  'a patroni_standby_leader': constant(1),
  'a patroni_replica': constant(0),
  'a patroni_postgres_streaming': constant(0),
};

function down(name: string): Series {
  const own = Object.keys(HEALTHY).filter((key) => key.startsWith(`${name} `));
  return { ...Object.fromEntries(own.map((key) => [key, undefined])), [`${name} up`]: constant(0) };
}

function repeated(alert: string, rule: string, member = ''): readonly [string, Series, readonly string[]] {
  const series = ['a', 'b'].map(
    (name) => [`${name} kornak_alert_firing alert="${alert}",member="${member}"`, constant(1)] as const,
  );
  return [alert, Object.fromEntries(series), [`${rule} ${member}`.trim()]];
}

/** The changes to a healthy cluster, and every `RULE MEMBER` that must fire. */
const CASES: readonly (readonly [string, Series, readonly string[]])[] = [
  ['a healthy cluster', {}, []],
  ['a standby cluster that reads an archive', STANDBY_LEADER, []],
  [
    'a standby leader that has lost its source',
    { ...STANDBY_LEADER, 'b kornak_alert_firing alert="replica_lagging",member="a"': constant(1) },
    ['ReplicaLagging a'],
  ],
  ['a dead primary', down('a'), ['NoPrimary', 'MemberDown a']],
  ['a total outage', { ...down('a'), ...down('b') }, ['NoPrimary', 'MemberDown a', 'MemberDown b']],
  ['a stopped primary', { 'a patroni_postgres_running': constant(0) }, ['NoPrimary', 'MemberDown a']],
  ['a switchover during one scrape', { 'a patroni_primary': '1+0x64 0 1+0x10' }, []],
  [
    'planned work',
    {
      ...down('a'),
      'b kornak_alert_held alert="no_primary",member=""': constant(1),
      'b kornak_alert_held alert="member_down",member="a"': constant(1),
    },
    [],
  ],
  [
    'planned work on another member',
    { ...down('b'), 'a kornak_alert_held alert="member_down",member="a"': constant(1) },
    ['MemberDown b'],
  ],
  ['a primary that hangs', { 'b kornak_alert_firing alert="no_primary"': constant(1) }, ['NoPrimary']],
  ['two primaries', memberSeries('b', true), ['MultiplePrimaries']],
  ['lag', { 'b patroni_xlog_replayed_location': constant(9e8) }, ['ReplicaLagging b']],
  ['broken replication', { 'b patroni_postgres_streaming': constant(0) }, ['ReplicaLagging b']],
  ['no etcd', { 'b patroni_dcs_last_seen': constant(5) }, ['EtcdUnreachable']],
  ['no feature host', { 'b kornak_alert_firing alert="no_primary"': undefined }, ['AlertsNotEvaluated b']],
  [
    'a failing channel',
    { 'a kornak_alert_channel_failing': constant(1), 'a kornak_alert_queue_length': constant(2) },
    ['ChannelFailing a'],
  ],
  ...ALERT_NAMES.filter((name) => !['no_primary', 'replica_lagging', 'etcd_unreachable'].includes(name)).map((name) => {
    const rule = name.replaceAll(/(?:^|_)(.)/g, (_, letter: string) => letter.toUpperCase());
    return repeated(name, rule, CONDITIONS[name].about === 'member' ? 'b' : undefined);
  }),
];

function ruleTest([name, changes, firing]: (typeof CASES)[number]): unknown {
  const series = Object.entries({ ...HEALTHY, ...changes }).flatMap(([key, values]) => {
    const [member, metric, labels = ''] = key.split(' ');
    return values === undefined
      ? []
      : [{ series: `${metric}{job="kornak",scope="main",name="${member}",${labels}}`, values }];
  });
  const samples = firing.map((each) => {
    const [rule, member] = each.split(' ');
    return {
      labels: `{alertname="Kornak${rule}",scope="main"${member === undefined ? '' : `,member="${member}"`}}`,
      value: 1,
    };
  });
  // The cost grows with cases times rules times minutes. Most repeated alerts wait for at most 30 s.
  const isQuick = name in CONDITIONS && name !== 'channel_failing';
  const expr = 'count by (alertname, scope, member) (ALERTS{alertstate="firing"})';
  return {
    name,
    interval: '10s',
    input_series: series,
    promql_expr_test: [{ expr, eval_time: isQuick ? '90s' : '11m', exp_samples: samples }],
  };
}

test('every rule has a case here and an entry in the runbook', async () => {
  const covered = new Set(CASES.flatMap(([, , firing]) => firing.map((each) => `Kornak${each.split(' ')[0]}`)));
  expect(new Set(RULES.map(({ alert }) => alert))).toEqual(covered);
  for (const { annotations } of RULES) {
    const entry = annotations.runbook.replace('kornakctl alerts runbook ', '');
    expect(await runbookText(entry)).toContain('Data at risk:');
  }
});

describe.skipIf(!HAS_PROMETHEUS)('with promtool installed', () => {
  test('the configuration is valid, and each problem fires exactly its rules', async () => {
    const dir = scratchDirectory();
    for (const name of ['prometheus.yml', 'kornak.rules.yml']) writeFileSync(join(dir, name), FILES[name] ?? '');
    const tests = { rule_files: ['kornak.rules.yml'], evaluation_interval: '15s', tests: CASES.map(ruleTest) };
    writeFileSync(join(dir, 'tests.yml'), JSON.stringify(tests));
    expect(await run(['promtool', 'check', 'config', join(dir, 'prometheus.yml')])).toMatchObject({
      code: 0,
      stderr: '',
    });
    expect(await run(['promtool', 'test', 'rules', join(dir, 'tests.yml')])).toMatchObject({ code: 0, stderr: '' });
  });
});
