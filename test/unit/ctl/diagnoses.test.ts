// Situations in which a short answer would mislead the operator.
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { ApiCall, ApiReply } from '../../../src/api/client.ts';
import { etcdDcs } from '../../../src/client/etcd-dcs.ts';
import { CTL_ERRORS } from '../../../src/errors/ctl.ts';
import { BATMAN, member, type Scenario } from './a-session.ts';
import { runCtl } from './run-ctl.ts';
import { fakeStoreWith } from '../../support/operations-rig.ts';

const json = JSON.stringify;
const ok = (body: unknown): ApiReply => ({ kind: 'answered', status: 200, body: json(body) });
const UNREACHABLE: ApiReply = { kind: 'unreachable', why: 'refused', isUnsent: true };
const KORNAK = ',"kornak":{"protocol":1,"can":[]}';
const batman = (keys: Readonly<Record<string, string>>) => ({ batman: { ...BATMAN, ...keys } });

async function run(line: string, setup?: Scenario) {
  const { code, session } = await runCtl(line.split(' '), setup);
  return { code, session, stdout: session.terminal.text, stderr: session.terminal.talkLines.join('\n') };
}

describe('a mistyped cluster name', () => {
  test.each([
    ...[
      'list ?',
      'topology ?',
      'history ?',
      'events ?',
      'show-config ?',
      'version ?',
      'explain ?',
      'explain last-failover ?',
      'explain ? --candidates',
      'query ? --command x',
      'flush ? switchover',
      'divergence list ?',
    ].map((line) => [line, 0] as const),
    ...[
      'dsn ?',
      'show-config ? --effective',
      'edit-config ? -s ttl=40 --force',
      'switchover ? --force',
      'failover ? --candidate x --force',
      'reinit ? x --force',
      'divergence show ?',
      'divergence list ? x',
      'recover ? --plan',
      'restart ? --force',
      'restart ? --rolling --force',
      'reload ? --force',
      'flush ? restart --force',
      'pause ?',
      'resume ?',
      'demote-cluster ? --host x --force',
      'promote-cluster ? --force',
      'remove ?',
      'bootstrap ? --member x',
    ].map((line) => [line, 1] as const),
  ])('"%s" lists the existing clusters and exits with %i', async (line, exitCode) => {
    const { code, stdout, stderr } = await run(line.replace('?', 'btaman'));
    expect(stderr).toMatch(new RegExp(`${CTL_ERRORS.noSuchCluster.code}: .*btaman.*\\n.*batman`));
    expect(stdout + stderr).not.toMatch(/no leader|no primary/);
    expect(code).toBe(exitCode);
  });

  test('the existing clusters are read from the key names in the namespace', async () => {
    const names = ['a/config', 'a/members/config', 'a/optime/leader', 'b/members/x', 'c/d/initialize', 'stray'];
    const keyValues = names.map((name) => ({
      key: `/service/${name}`,
      value: '',
      createRevision: 1,
      modRevision: 1,
      leaseId: undefined,
    }));
    const range = vi.fn(() => Promise.resolve({ kind: 'ok', revision: 1, keyValues } as const));
    expect(await etcdDcs(fakeStoreWith({ range, txn: vi.fn() }), 'service').clusters()).toEqual(['a', 'b', 'c/d']);
    expect(range).toHaveBeenCalledWith('/service/', expect.objectContaining({ isKeysOnly: true }));
  });
});

describe('recover --plan', () => {
  const data = { timeline: 1, lsn: 100, exact: true, control: { system_identifier: BATMAN['initialize'] } };
  const replica = ok({
    ...data,
    member: 'postgresql1',
    server: 'standby',
    failsafe_leader: 'postgresql0',
    known_members: { postgresql0: 'http://127.0.0.1:38008/patroni' },
  });
  const ownApiUrl = 'http://127.0.0.1:38009/patroni';

  test('finds a primary that is running without etcd', async () => {
    const primary = ok({ ...data, member: 'postgresql0', server: 'primary', failsafe_leader: 'postgresql0' });
    const api = ({ url }: ApiCall) => (url.includes(':38009') ? replica : primary);
    const { stdout } = await run('recover --plan --json', { api, ownApiUrl, etcdDownFrom: 1 });
    expect(JSON.parse(stdout)).toMatchObject({ winner: 'postgresql0', fallback: null, command: null });
  });

  test.each([1, Infinity])(
    'offers no candidate while an unreachable primary is in failsafe mode',
    async (etcdDownFrom) => {
      const api = ({ url }: ApiCall) => (url.includes(':38009') ? replica : UNREACHABLE);
      const { leader: _, 'members/postgresql0': __, ...keys } = BATMAN;
      const setup = { api, ownApiUrl, etcdDownFrom, clusters: { batman: keys } };
      expect(JSON.parse((await run('recover --plan --json', setup)).stdout)).toMatchObject({
        failsafe_leader: 'postgresql0',
        winner: null,
        fallback: null,
        command: null,
      });
      expect((await run('recover --plan', setup)).stdout).toMatch(/postgresql0 .*failsafe mode/);
    },
  );
});

describe('edit-config', () => {
  const clusters = batman({
    'members/postgresql0': member(35430, 'primary', KORNAK),
    'members/postgresql1': member(35431, 'replica', KORNAK),
  });
  const api = ({ url }: ApiCall) =>
    ok([
      { key: 'postgresql.parameters.Work_Mem', source: `${new URL(url).port}.yml line 9 column 5` },
      { key: 'postgresql.parameters.max_connections', source: '/config' },
      { key: 'postgresql.callbacks.on_start', source: url.includes(':38009') ? 'b.yml line 2 column 1' : '/config' },
    ]);
  const edit = (change: string, setup: Scenario = {}) =>
    run(`edit-config --force --no-trial ${change}`, { clusters, api, ...setup });

  test('names each member and file that overrides a changed parameter', async () => {
    const { code, stderr, session } = await edit('-p work_mem=8MB');
    expect(stderr).toMatch(/postgresql0.*38008\.yml line 9[^]*postgresql1.*38009\.yml line 9/);
    expect([code, session.configs.length]).toEqual([0, 1]);
  });

  test('reports a local section that replaces the shared section', async () => {
    const { stderr } = await edit('-s postgresql.callbacks.on_stop=/bin/true');
    expect(stderr).toMatch(/postgresql1.*b\.yml/);
    expect(stderr).not.toContain('postgresql0');
  });

  test('does not warn about a value that takes effect', async () => {
    expect((await edit('-p max_connections=200')).stderr).toBe('');
  });

  test('names a member that it could not check', async () => {
    expect((await edit('-p work_mem=8MB', { api: () => UNREACHABLE })).stderr).toContain('postgresql1');
  });
});

describe('query', () => {
  /** Queries a server that asks for a password and disconnects. Returns the password message that it received. */
  async function login(passfile: string) {
    const folder = mkdtempSync(join(tmpdir(), 'ctl-query-'));
    writeFileSync(join(folder, 'pgpass'), passfile, { mode: 0o600 });
    vi.stubEnv('PGPASSFILE', join(folder, 'pgpass')).stubEnv('PGPASSWORD', undefined).stubEnv('PGSSLMODE', 'disable');
    const warn = vi.spyOn(process, 'emitWarning');
    let received = '';
    const server = createServer((socket) => {
      socket.once('data', () => {
        socket.write(Buffer.from([0x52, 0, 0, 0, 8, 0, 0, 0, 3]));
        socket.once('data', (message) => {
          received = message.toString();
          socket.end();
        });
      });
      socket.on('error', () => undefined);
    }).listen(0, '127.0.0.1');
    onTestFinished(() => {
      server.close();
      warn.mockRestore();
      vi.unstubAllEnvs();
      rmSync(folder, { recursive: true });
    });
    await once(server, 'listening');
    const clusters = batman({ 'members/postgresql0': member((server.address() as AddressInfo).port, 'primary') });
    return { ...(await run('query -U alice --command x', { clusters })), received, warn };
  }

  test('explains how to supply a missing password', async () => {
    const { code, stderr } = await login('*:*:*:bob:secret\n');
    expect([code, stderr]).toEqual([0, expect.stringContaining(CTL_ERRORS.passwordRequired.code)]);
  });

  test('reads the password file without a Node.js warning', async () => {
    const { received, warn } = await login('127.0.0.1:*:postgres:alice:secret\n');
    expect(received).toContain('secret');
    expect(warn).not.toHaveBeenCalled();
  });
});

const event = (kind: string, second: number, more = {}) => ({
  kind,
  member: 'postgresql1',
  wallAt: `2026-11-23T07:00:0${second}.000Z`,
  rule: 'X01',
  text: kind,
  ...more,
});
const FAILED = event('job.failed', 1, { text: 'disk is full', code: 'KN5001', hint: 'free some space' });

describe('list', () => {
  const inState = (state: string, events: readonly unknown[]) =>
    batman({
      'members/postgresql1': member(35431, 'replica', KORNAK).replace('running', state),
      'kornak/events': json(events),
    });

  test.each(['start failed', 'restart failed', 'crashed', 'creating replica'])(
    'gives the cause of "%s"',
    async (state) => {
      const { stdout } = await run('list', { clusters: inState(state, [FAILED]) });
      expect(stdout).toMatch(/postgresql1.*disk is full\n.*KN5001\n.*free some space/);
    },
  );

  test("ignores a failure that was followed by a start, and shows the member's current decision", async () => {
    const clusters = inState('stopped', [FAILED, event('postgres.started', 2)]);
    const { stdout } = await run('list', { clusters, api: () => ok({ why: 'the data directory is empty' }) });
    expect(stdout).toContain('the data directory is empty');
    expect(stdout).not.toContain('disk is full');
  });

  test('contacts no member of a healthy cluster', async () => {
    expect((await run('list', { clusters: inState('running', [FAILED]) })).session.calls).toEqual([]);
  });
});

test('explain last-failover calls a planned switchover a switchover', async () => {
  const old = { member: 'postgresql0' };
  const story = [event('switchover.started', 1, old), event('leader.released', 2, old), event('leader.acquired', 3)];
  const { stdout } = await run('explain last-failover', { clusters: batman({ 'kornak/events': json(story) }) });
  expect(stdout).toMatch(/^switchover +07:00:01/m);
  expect(stdout).not.toMatch(/\bfault\b/);
});

describe('reinit --wait', () => {
  const REINIT = 'reinit batman postgresql1 --force --wait';

  test('does not report completion if the member does not confirm the copy', async () => {
    const api = ({ url }: ApiCall) => (url.endsWith('/explain') ? UNREACHABLE : ok({ state: 'running' }));
    const { code, stdout, stderr } = await run(REINIT, { api });
    expect(stdout).not.toContain('completed');
    expect([code, stderr]).toEqual([1, expect.stringContaining(CTL_ERRORS.memberStoppedAnswering.code)]);
  });

  test('stops waiting after --timeout', async () => {
    const { code, stderr } = await run(`${REINIT} --timeout 1min`, { api: () => ok({ state: 'creating replica' }) });
    expect([code, stderr]).toEqual([1, expect.stringContaining(CTL_ERRORS.reinitTimeout.code)]);
  });

  test('rejects an invalid --timeout before it sends the request', async () => {
    const { stderr, session } = await run(`${REINIT} --timeout soon`);
    expect([session.calls, stderr]).toEqual([[], expect.stringContaining(CTL_ERRORS.invalidTimeout.code)]);
  });
});

describe('error codes from members', () => {
  test.each(['switchover --force', 'restart batman --force', 'reload batman --force', 'pause', 'divergence list'])(
    '"%s" shows the code of a refusal',
    async (line) => {
      const api = (): ApiReply => ({ kind: 'answered', status: 503, body: 'no', code: 'KN4999' });
      expect((await run(line, { api })).stderr).toContain('KN4999');
    },
  );

  test('events shows the code and the hint', async () => {
    const clusters = batman({ 'kornak/events': json([FAILED]) });
    expect((await run('events', { clusters })).stdout).toMatch(/KN5001.*free some space/);
    expect(JSON.parse((await run('events --json', { clusters })).stdout)).toMatchObject({ code: 'KN5001' });
  });
});
