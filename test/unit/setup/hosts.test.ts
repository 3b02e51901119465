import { describe, expect, it } from 'vitest';
import type { Accounts, Observation, StockService } from '../../../src/setup/observe/facts.ts';
import { accountProblems } from '../../../src/setup/plan/postgres-account.ts';
import { bareHosts, planFor, refusalOf, running, specOf, titlesOf, withFacts } from './fixtures.ts';

const BACKUP = 'backup: {repository: {path: /mnt/backups}}';
const THREE = specOf([1, 2, 3], BACKUP);
const FOUR = specOf([1, 2, 3, 4], BACKUP);

function withUsers(
  seen: Observation,
  host: string,
  ids: Record<string, number>,
  more: Partial<Accounts> = {},
): Observation {
  const users = new Map(Object.entries({ root: 0, ...ids }).map(([name, id]) => [id, name]));
  return withFacts(seen, host, {
    accounts: { users, groups: users, repositoryUid: 0, canWriteRepository: false, ...more },
  });
}

describe('the account postgres', () => {
  const growing = withUsers(running(THREE, FOUR), 'n1', { postgres: 104 });
  const codes = (seen: Observation, spec = FOUR) =>
    seen.hosts.flatMap((host) => [...accountProblems(host, spec, seen)]).map(({ code }) => code);

  it("gets the other nodes' user ID before a package can choose one", () => {
    const seen = withUsers(growing, 'n4', {});
    expect(codes(seen)).toEqual([]);
    expect(planFor(FOUR, seen).stages[0]?.steps.slice(0, 2)).toMatchObject([
      { kind: 'createAccount', uid: 104 },
      { kind: 'install' },
    ]);
  });

  it('gets an ID that is free on all nodes of a new cluster', () => {
    const seen = withUsers(withUsers(bareHosts(THREE), 'n1', {}), 'n2', { other: 543 });
    expect(titlesOf(planFor(THREE, seen), /user ID 544/)).toHaveLength(2);
  });

  it("gets the repository owner's ID if no other node is seen", () => {
    const seen = withUsers(bareHosts(THREE), 'n3', {}, { repositoryUid: 110 });
    expect(titlesOf(planFor(THREE, seen), /user ID 110/)).toHaveLength(1);
  });

  it.each([{ postgres: 103 }, { sshd: 104 }])(
    'is refused on a new node with %j, if it needs the shared directory',
    (ids) => {
      expect(codes(withUsers(growing, 'n4', ids))).toEqual(['KN0846']);
      expect(codes(withUsers(growing, 'n4', ids), specOf([1, 2, 3, 4]))).toEqual([]);
    },
  );

  it('may differ where it can write anyway, or where the node already has data', () => {
    expect(codes(withUsers(growing, 'n4', { postgres: 103 }, { canWriteRepository: true }))).toEqual([]);
    expect(codes(withUsers(growing, 'n2', { postgres: 103 }))).toEqual([]);
  });
});

describe('a host without the drop-ins', () => {
  it('gets them without a restart of the agent or a proxy', () => {
    const seen = running(THREE);
    const files = new Map([...(seen.hosts[0]?.facts.files ?? [])].filter(([path]) => !path.includes('.service.d/')));
    const plan = planFor(THREE, withFacts(seen, 'n1', { files }));
    expect(titlesOf(plan, /restart/)).toEqual(['n1: restart kornak-etcd.service', 'n1: restart kornak-router.service']);
    expect(plan.notes.filter((note) => note.includes('sandbox'))).toHaveLength(2);
  });
});

describe('a stock service', () => {
  it.each<[Partial<StockService>, number]>([
    [{}, 1],
    [{ isOverridden: true }, 0],
    [{ use: 'its configuration was edited' }, 0],
    [{ unit: 'etcd.service', ports: [2379], use: 'it may hold keys' }, 1],
  ])('that is off, with %j, takes %i steps to mask', (more, count) => {
    const stock = [
      {
        unit: 'haproxy.service',
        ports: [],
        isRunning: false,
        isOn: false,
        isOverridden: false,
        use: undefined,
        ...more,
      },
    ];
    expect(titlesOf(planFor(THREE, withFacts(running(THREE), 'n1', { stock })), /mask/)).toHaveLength(count);
  });
});

describe('the cluster file', () => {
  it.each([
    ['postgresql:\n  parameters:\n    shared_buffers: 2,5GB', 'shared_buffers'],
    ['postgresql: {parameters: {work_mem: 64mb}}', 'work_mem'],
    ['postgresql: {parameters: {random_page_cost: "1,1"}}', 'random_page_cost'],
    ['postgresql: {parameters: {auto_explain.log_min_duration: "0,5s"}}', 'log_min_duration'],
    ['log: {dir: /tmp}', 'log.dir'],
    ['log: {level: LOUD}', 'log.level'],
    ['watchdog: {device: /dev/sda}', 'watchdog'],
    ['watchdog: {mode: maybe}', 'watchdog.mode'],
    ['proxy: {pgbouncer: {listen_port: 1}}', 'listen_port'],
    ['proxy: {pgbouncer: {stats_users: "a\\nb"}}', 'stats_users'],
    ['dashboard: {port: 8010}', 'dashboard.users'],
    ['dashboard: {users: {alice: {password: hunter2}}}', 'password'],
    ['dashboard: {users: {alice: hunter2}}', 'users'],
    ['dashboard: {port: 8008, users: {alice: {password: {secret: a}}}}', '8008'],
  ])('refuses %j', (text, key) => {
    const problem = refusalOf(() => specOf([1], text));
    expect(problem?.code).toBe('KN0801');
    expect(problem?.message).toContain(key);
    expect(problem?.message).not.toContain('hunter2');
  });

  it('accepts every form of a number', () => {
    const parameters =
      'shared_buffers: 2.5GB, work_mem: 64 MB, wal_buffers: -1, cpu_tuple_cost: 1e-2, lock_timeout: 1min, huge_pages: try';
    expect(refusalOf(() => specOf([1], `postgresql: {parameters: {${parameters}}}`))).toBeUndefined();
  });

  it('passes empty text and booleans on to PgBouncer', () => {
    const { proxy } = specOf([1], 'proxy: {pgbouncer: {server_reset_query: "", log_connections: true}}');
    expect(proxy.pgbouncer).toEqual({ server_reset_query: '', log_connections: '1' });
  });
});
