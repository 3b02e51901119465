import { describe, expect, test } from 'vitest';
import type { ApiCall, ApiReply } from '../../../src/api/client.ts';
import { bootstrap } from '../../../src/ctl/commands/bootstrap/bootstrap.ts';
import { explain } from '../../../src/ctl/commands/explain/explain.ts';
import { history } from '../../../src/ctl/commands/history/history.ts';
import { list } from '../../../src/ctl/commands/list/list.ts';
import { showConfig } from '../../../src/ctl/commands/show-config/show-config.ts';
import { serverVersion } from '../../../src/core/model/server-version.ts';
import { version } from '../../../src/ctl/commands/version/version.ts';
import { aSession, BATMAN, member, failure, ETCD_DOWN } from './a-session.ts';
import { CTL_ERRORS } from '../../../src/errors/ctl.ts';
import { REPLICATION_ERRORS } from '../../../src/errors/replication.ts';
import { formatProblem } from '../../../src/errors/problem.ts';

const LIST = { clusters: [], format: 'tsv', isExtended: false, withTimestamp: false, everyMs: undefined } as const;

function ok(body: unknown, status = 200): ApiReply {
  return { kind: 'answered', status, body: typeof body === 'string' ? body : JSON.stringify(body) };
}

describe('list', () => {
  test('shows each named cluster, with a timestamp if requested', async () => {
    const session = aSession({ clusters: { batman: BATMAN }, scope: 'other' });
    expect(await list({ ...LIST, clusters: ['batman', 'x'], withTimestamp: true }, session)).toBe(0);
    const lines = session.terminal.text.split('\n');
    expect(lines[0]).toBe('2026-11-23 06:38:49');
    expect(lines.filter((line) => line.startsWith('batman\t'))).toHaveLength(2);
  });

  test('defaults to the configured scope, and succeeds without one', async () => {
    const session = aSession({ clusters: { batman: BATMAN }, scope: 'batman' });
    expect(await list(LIST, session)).toBe(0);
    expect(session.terminal.text).toContain('postgresql0');
    const none = aSession({});
    expect(await list({ ...LIST, everyMs: 1 }, none)).toBe(0);
    expect(none.terminal.outLines).toEqual([]);
    expect(none.terminal.talkLines).toEqual(['Listing members: No cluster names were provided']);
  });

  test('clears the screen before each refresh', async () => {
    const session = aSession({ clusters: { batman: BATMAN } });
    session.terminal.sleepsLeft = 3;
    await expect(list({ ...LIST, clusters: ['batman'], everyMs: 2_000 }, session)).rejects.toThrow('enough');
    expect(session.terminal.cleared).toBe(3);
    expect(session.terminal.outLines).toHaveLength(3);
  });
});

test('a watch continues through an etcd outage and ends when stdout is closed', async () => {
  const session = aSession({ clusters: { batman: BATMAN }, etcdDownFrom: 2 });
  const { terminal } = session;
  const sleep = terminal.sleep.bind(terminal);
  terminal.sleep = (ms) => {
    terminal.isOutputClosed = terminal.cleared === 3;
    return sleep(ms);
  };
  expect(await list({ ...LIST, clusters: ['batman'], everyMs: 1 }, session)).toBe(0);
  expect(terminal.outLines.slice(1)).toEqual(Array(2).fill(formatProblem(ETCD_DOWN)));
  expect(terminal.nowMs - new Date(2026, 10, 23, 6, 38, 49, 683).getTime()).toBe(300);
});

test('a watch interval of 0 prints once', async () => {
  const session = aSession({ clusters: { batman: BATMAN } });
  expect(await list({ ...LIST, clusters: ['batman'], everyMs: 0 }, session)).toBe(0);
  expect(session.terminal.outLines).toHaveLength(1);
});

const HISTORY =
  '[[1,67417464,"no recovery target specified","2026-11-23T06:38:49.683356+00:00","postgresql1"],[2,67417465,"x"]]';

test('history prints the same table as patronictl', async () => {
  const session = aSession({ clusters: { batman: { history: HISTORY.replace(',[2,67417465,"x"]', '') } } });
  expect(await history({ cluster: 'batman', format: 'pretty' }, session)).toBe(0);
  expect(session.terminal.text).toBe(`\
+----+----------+------------------------------+----------------------------------+-------------+
| TL |      LSN | Reason                       | Timestamp                        | New Leader  |
+----+----------+------------------------------+----------------------------------+-------------+
|  1 | 67417464 | no recovery target specified | 2026-11-23T06:38:49.683356+00:00 | postgresql1 |
+----+----------+------------------------------+----------------------------------+-------------+`);
});

test('history pads short rows with blanks', async () => {
  const session = aSession({ clusters: { batman: { history: HISTORY } } });
  await history({ cluster: 'batman', format: 'json' }, session);
  expect(session.terminal.text).toContain(
    '{"TL": 2, "LSN": 67417465, "Reason": "x", "Timestamp": "", "New Leader": ""}',
  );
});

test('show-config prints sorted YAML and a blank line, or nothing', async () => {
  const config = '{"ttl":30,"postgresql":{"use_slots":true,"parameters":null,"pg_hba":["a","b"]}}';
  const session = aSession({ clusters: { batman: { config } } });
  expect(await showConfig('batman', session)).toBe(0);
  expect(session.terminal.text).toBe(
    'postgresql:\n  parameters: null\n  pg_hba:\n  - a\n  - b\n  use_slots: true\nttl: 30\n',
  );
  const none = aSession({ clusters: { batman: { config: 'nonsense' } } });
  expect(await showConfig('batman', none)).toBe(0);
  expect(none.terminal.outLines).toEqual([]);
});

test('a command fails if no cluster name is given or configured', async () => {
  await expect(showConfig(undefined, aSession({}))).rejects.toMatchObject(failure(CTL_ERRORS.noClusterName));
});

describe('version', () => {
  test('prints the version of kornakctl without a configuration', async () => {
    const session = aSession({});
    const opening = { terminal: session.terminal, open: () => Promise.reject(new Error('not needed')) };
    expect(await version({ own: '1.2.3', cluster: undefined, members: [] }, opening)).toBe(0);
    expect(session.terminal.outLines).toEqual(['kornakctl version 1.2.3']);
  });

  test('prints the versions of the members, and names one that is unreachable', async () => {
    const session = aSession({
      clusters: { batman: BATMAN },
      api: ({ url }) =>
        url.includes(':38008')
          ? ok({ state: 'running', server_version: 150018, patroni: { version: '4.1.4' } })
          : { kind: 'unreachable', why: 'refused' },
    });
    const opening = { terminal: session.terminal, open: () => Promise.resolve(session) };
    expect(await version({ own: '1', cluster: 'batman', members: [] }, opening)).toBe(0);
    expect(session.terminal.outLines).toEqual([
      'kornakctl version 1',
      '',
      'postgresql0: Patroni 4.1.4 PostgreSQL 15.18',
      'postgresql1: failed to get version: refused',
    ]);
  });

  test.each([
    { number: 150018, text: '15.18' },
    { number: 90624, text: '9.6.24' },
    { number: 100000, text: '10.0' },
  ])('$number is $text', ({ number, text }) => {
    expect(serverVersion(number)).toBe(text);
  });
});

const EVENTS = [
  {
    kind: 'leader.acquired',
    member: 'a',
    wallAt: '2026-11-23T06:00:00.000Z',
    atMs: 1,
    rule: 'B03',
    text: 'a leads',
    evidence: {},
  },
  {
    kind: 'leader.gone',
    member: 'b',
    wallAt: '2026-11-23T07:00:00.000Z',
    atMs: 2,
    rule: 'V01',
    text: 'the leader key is gone',
    evidence: { manner: 'expired' },
  },
  {
    kind: 'leader.acquired',
    member: 'b',
    wallAt: '2026-11-23T07:00:01.250Z',
    atMs: 3,
    rule: 'V05',
    text: 'b leads',
    evidence: { lagBytes: 0, tookMs: 11.6 },
  },
];
const UNRELATED = {
  kind: 'member.cloned',
  member: 'b',
  wallAt: '2026-11-23T06:58:00.000Z',
  atMs: 2,
  rule: 'R10',
  text: 'cloned',
  evidence: {},
};
const PROMOTED = {
  kind: 'postgres.promoted',
  member: 'b',
  wallAt: '2026-11-23T07:00:02.000Z',
  atMs: 4,
  rule: 'L02',
  text: 'b serves',
  evidence: {},
};
const LATER = {
  kind: 'sync.changed',
  member: 'b',
  wallAt: '2026-11-23T07:05:00.000Z',
  atMs: 5,
  rule: 'S01',
  text: 'later',
  evidence: {},
};

describe('explain', () => {
  const clusters = {
    batman: {
      ...BATMAN,
      leader: 'postgresql1',
      'members/postgresql1': member(35431, 'primary'),
      'kornak/events': JSON.stringify([
        ...EVENTS.slice(0, 1),
        UNRELATED,
        ...EVENTS.slice(1),
        'nonsense',
        { kind: 1 },
        LATER,
      ]),
    },
  };
  const api = ({ url }: ApiCall): ApiReply =>
    url.endsWith(':38009/kornak/explain')
      ? ok({ events: [PROMOTED, EVENTS[2]] })
      : { kind: 'unreachable', why: 'refused' };

  test('shows the events before the last leader change, with rules, evidence and timers', async () => {
    const session = aSession({ clusters, api });
    expect(await explain({ cluster: 'batman', isJson: false }, session)).toBe(0);
    expect(session.terminal.outLines).toEqual([
      'Cluster batman: postgresql1 is the leader. Last leader change at 2026-11-23T07:00:01.250Z, by rule V05: b leads',
      'It began with rule V01 on b: the leader key is gone',
      '    +0.000 s  b  V01   the leader key is gone',
      '                       manner=expired',
      '    +1.250 s  b  V05   b leads',
      '                       lagBytes=0, tookMs=12',
      '    +2.000 s  b  L02   b serves',
      'Timers: leader_ttl 17 s, ttl 30 s, loop_wait 10 s, retry_timeout 10 s, health_timeout 5 s, primary_start_timeout 300 s, primary_stop_timeout 0 s',
    ]);
    expect(session.terminal.talkLines).toEqual([expect.stringContaining('postgresql0 (refused)')]);
  });

  test('prints JSON', async () => {
    const session = aSession({ clusters, api });
    await explain({ cluster: 'batman', isJson: true }, session);
    const scenario: unknown = JSON.parse(session.terminal.text);
    expect(scenario).toMatchObject({
      cluster: 'batman',
      leader: 'postgresql1',
      events: [{ rule: 'V01' }, { rule: 'V05', evidence: { tookMs: 11.6 } }, { rule: 'L02' }],
      timers: { leader_ttl: 17 },
    });
  });

  test('shows the steps of the last failover', async () => {
    const session = aSession({ clusters, api });
    expect(await explain({ cluster: 'batman', isJson: false, isChain: true }, session)).toBe(0);
    expect(session.terminal.outLines).toEqual([
      'Cluster batman: postgresql1 is the leader. Last leader change at 2026-11-23T07:00:01.250Z, by rule V05: b leads',
      'It began with rule V01 on b: the leader key is gone',
      'step          at                 after  on  rule',
      'key gone      07:00:00.000              b   V01   the leader key is gone',
      'key taken     07:00:01.250    +1.250 s  b   V05   b leads',
      'writable      07:00:02.000    +0.750 s  b   L02   b serves',
      'Total: 2.000 s',
      expect.stringMatching(/^Unknown: how long the cluster had no primary before the first step/),
      'Longest: key gone to key taken, 1.250 s',
      expect.stringMatching(/^Timers: /),
    ]);
    const asJson = aSession({ clusters, api });
    await explain({ cluster: 'batman', isJson: true, isChain: true }, asJson);
    expect(JSON.parse(asJson.terminal.text)).toMatchObject({
      chain: {
        leader: 'b',
        previous: null,
        links: [
          { link: 'key gone', at: '2026-11-23T07:00:00.000Z', after_ms: null, member: 'b' },
          { link: 'key taken', after_ms: 1250 },
          { link: 'writable', after_ms: 750 },
        ],
        total_ms: 2000,
        longest: { from: 'key gone', to: 'key taken', ms: 1250 },
      },
    });
  });

  test('shows the failsafe status that the members report', async () => {
    const asked = ({ url }: ApiCall): ApiReply =>
      url.includes(':38009/')
        ? ok({ events: [], failsafe: { leads: true, since_ms: 12_340 } })
        : ok({ events: [], failsafe: { leads: false, leader: 'postgresql1', promised_ms: 2_100 } });
    const session = aSession({ clusters, api: asked });
    expect(await explain({ cluster: 'batman', isJson: false }, session)).toBe(0);
    expect(session.terminal.outLines.filter((line) => line.startsWith('Failsafe'))).toEqual([
      'Failsafe mode: postgresql0 has confirmed postgresql1 as primary and will not be promoted for another 2.1 s',
      'Failsafe mode: postgresql1 has continued as primary without etcd for 12.3 s, confirmed by all members in /failsafe',
    ]);
  });

  test('reports that no leader change is recorded', async () => {
    const session = aSession({ clusters: { batman: { status: '{}' } } });
    expect(await explain({ cluster: 'batman', isJson: false }, session)).toBe(0);
    expect(session.terminal.outLines).toEqual([
      'Cluster batman: no leader. No leader change is recorded.',
      'Timers: there is no dynamic configuration',
    ]);
  });

  test('falls back to /history if the events of the last change are missing', async () => {
    const scenario = '[[1, 83886240, "no recovery target specified", "2026-11-23T08:00:00+00:00", "c"]]';
    const record = '{"name":"c","timeline":2}';
    const known = { batman: { ...clusters.batman, history: scenario, 'kornak/reign': record } };
    const session = aSession({ clusters: known, api });
    await explain({ cluster: 'batman', isJson: false, isChain: true }, session);
    expect(session.terminal.text).toContain('c became the leader later, on timeline 2');
    expect(session.terminal.text).toContain('/history: timeline 1 ended at 2026-11-23T08:00:00+00:00, new leader c:');
  });
});

describe('bootstrap', () => {
  const WHO = { state: 'stopped', patroni: { scope: 'batman', name: 'postgresql0' } };
  const own = 'http://127.0.0.1:8008/patroni';
  const options = { cluster: 'batman' };

  /** An agent with fixed responses, except that /primary succeeds after the given number of requests. */
  function agent(answers: Readonly<Record<string, ApiReply>>, asksUntilPrimary = 0) {
    let asks = 0;
    return ({ url }: ApiCall): ApiReply => {
      const path = new URL(url).pathname;
      if (path === '/primary') {
        asks += 1;
        return ok({}, asks > asksUntilPrimary ? 200 : 503);
      }
      return answers[path] ?? ok({});
    };
  }

  test('starts the bootstrap, shows progress and waits for the primary', async () => {
    const api = agent(
      {
        '/patroni': ok(WHO),
        '/kornak/bootstrap': ok('the bootstrap has begun', 202),
        '/kornak/explain': ok({ job: { kind: 'bootstrap', progress: 'initdb', percent: 40 }, events: [] }),
      },
      3,
    );
    const session = aSession({ api, ownApiUrl: own });
    expect(await bootstrap(options, session)).toBe(0);
    expect(session.terminal.talkLines).toEqual(['postgresql0: the bootstrap has begun', 'postgresql0: initdb (40 %)']);
    expect(session.terminal.outLines).toEqual(['Cluster batman is initialized; postgresql0 is the primary']);
    expect(session.calls.filter(({ method }) => method === 'POST').map(({ url }) => url)).toEqual([
      'http://127.0.0.1:8008/kornak/bootstrap',
    ]);
  });

  test.each([
    {
      name: 'no member is chosen',
      scenario: { ownApiUrl: undefined },
      options,
      error: CTL_ERRORS.bootstrapMemberRequired,
    },
    {
      name: 'the member is not running',
      scenario: { clusters: { batman: BATMAN } },
      options: { ...options, member: 'x' },
      error: CTL_ERRORS.noSuchMember,
    },
    {
      name: 'no agent answers',
      scenario: { ownApiUrl: own },
      options,
      error: CTL_ERRORS.memberUnreachable,
    },
    {
      name: 'the server is not an agent',
      scenario: { ownApiUrl: own, api: () => ok('<html>') },
      options,
      error: CTL_ERRORS.notAnAgent,
    },
    {
      name: 'another cluster',
      scenario: { ownApiUrl: own, api: agent({ '/patroni': ok(WHO) }) },
      options: { ...options, cluster: 'x' },
      error: CTL_ERRORS.otherCluster,
    },
  ])('sends no request: $name', async ({ scenario, options: given, error }) => {
    const { ownApiUrl, ...rest } = { ownApiUrl: undefined, ...scenario };
    const session = aSession(ownApiUrl === undefined ? rest : { ...rest, ownApiUrl });
    await expect(bootstrap(given, session)).rejects.toMatchObject(failure(error));
    expect(session.calls.filter(({ method }) => method !== 'GET')).toEqual([]);
  });

  test.each([
    [{}, undefined],
    [BATMAN, REPLICATION_ERRORS.clusterHasLeader],
    [{ initialize: '77' }, REPLICATION_ERRORS.clusterExists],
    [{ initialize: '' }, REPLICATION_ERRORS.bootstrapInProgress],
  ])('a dry run checks etcd, and sends no request (%#)', async (batman, error) => {
    const session = aSession({ api: agent({ '/patroni': ok(WHO) }), ownApiUrl: own, clusters: { batman } });
    const [outcome] = await Promise.allSettled([bootstrap({ ...options, dryRun: true }, session)]);
    expect(outcome).toMatchObject(error ? { reason: failure(error) } : { value: 0 });
    expect(session.calls.filter(({ method }) => method !== 'GET')).toEqual([]);
  });

  test('shows the reason for a refusal', async () => {
    const api = agent({ '/patroni': ok(WHO), '/kornak/bootstrap': ok('the cluster exists', 409) });
    await expect(bootstrap(options, aSession({ api, ownApiUrl: own }))).rejects.toMatchObject(
      failure(CTL_ERRORS.memberRefused, 'the cluster exists'),
    );
  });

  test('reports the new failure and ignores earlier ones', async () => {
    const failed = {
      kind: 'bootstrap.failed',
      member: 'postgresql0',
      wallAt: '2026-11-23T07:00:00Z',
      text: 'no space left',
      rule: 'B09',
    };
    let asked = false;
    const api = (call: ApiCall): ApiReply => {
      if (call.method === 'POST') asked = true;
      const path = new URL(call.url).pathname;
      if (path === '/patroni') return ok(WHO);
      if (path === '/kornak/bootstrap') return ok('begun', 202);
      if (path === '/primary') return ok({}, 503);
      return ok({ events: [{ ...failed, wallAt: '2026-11-22T07:00:00Z', text: 'old' }, ...(asked ? [failed] : [])] });
    };
    await expect(bootstrap(options, aSession({ api, ownApiUrl: own }))).rejects.toMatchObject(
      failure(CTL_ERRORS.bootstrapFailed, 'no space left'),
    );
  });

  test('fails if the agent stops answering', async () => {
    let begun = false;
    const api = (call: ApiCall): ApiReply => {
      if (begun) return { kind: 'unreachable', why: 'refused' };
      begun = call.method === 'POST';
      return call.method === 'POST' ? ok('begun', 202) : ok(WHO);
    };
    await expect(bootstrap(options, aSession({ api, ownApiUrl: own }))).rejects.toMatchObject(
      failure(CTL_ERRORS.memberStoppedAnswering),
    );
  });
});
