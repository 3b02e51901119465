import { expect, test } from 'vitest';
import type { ApiCall, ApiReply } from '../../../src/api/client.ts';
import { keysFor } from '../../../src/core/layout/keys.ts';
import type { JsonRecord } from '../../../src/core/basics/json-record.ts';
import { mergePatch } from '../../../src/core/settings/merge-patch.ts';
import { type MigrationAccess, readTarget } from '../../../src/features/migrate/access.ts';
import { abortMigration, checkAbort, checkFinish, finishMigration } from '../../../src/features/migrate/end.ts';
import { planStart, runStart } from '../../../src/features/migrate/start.ts';
import type { KeyValue, Txn, TxnOutcome } from '../../../src/ports/store.ts';
import { OperationsRig } from '../../support/operations-rig.ts';

const keys = keysFor('service', 'shop');
const code = (value: string): object => ({ problem: { code: value } });

/** Patroni on pg1 and pg2, and an empty etcd. */
class Site implements MigrationAccess {
  readonly scope = 'shop';
  readonly keys = keys;
  readonly operations = new OperationsRig().process('laptop').operations;
  readonly stored = new Map<string, KeyValue>();
  agents: Record<string, 'patroni' | 'kornak'> = { pg1: 'patroni', pg2: 'patroni' };
  config: JsonRecord = { ttl: 30 };
  replicaStatus: JsonRecord = {};
  patchStatus = 200;
  /** The write with this number takes effect, and then the command dies. */
  writesLeft = Infinity;
  #revision = 0;
  #nowMs = 0;

  readonly observer: MigrationAccess['observer'] = {
    progress: () => undefined,
    now: () => new Date(this.#nowMs),
    sleep: (ms) => Promise.resolve(void (this.#nowMs += ms)),
  };
  readonly store: MigrationAccess['store'] = {
    range: () => Promise.resolve({ kind: 'ok', revision: this.#revision, keyValues: [...this.stored.values()] }),
    txn: (txn) => Promise.resolve(this.#apply(txn)),
  };

  readonly callApi = ({ url, body }: ApiCall): Promise<ApiReply> => {
    const { hostname, pathname } = new URL(url);
    if (this.agents[hostname] === undefined) return Promise.resolve({ kind: 'unreachable', why: 'refused' });
    const status = body === undefined ? 200 : this.patchStatus;
    if (body !== undefined && status === 200) {
      this.config = mergePatch(this.config, body as JsonRecord).value;
      this.#countWrite();
    }
    return Promise.resolve({ kind: 'answered', status, body: JSON.stringify(this.#document(hostname, pathname)) });
  };

  async start(): Promise<this> {
    await runStart(this, await planStart(this, 'http://pg1/patroni'));
    return this;
  }

  runKornak(...names: readonly string[]): void {
    this.agents = Object.fromEntries(names.map((name) => [name, 'kornak']));
    for (const name of names) this.put(keys.member(name), '{"state":"running"}');
    this.put(keys.leader, 'pg1');
  }

  put(key: string, value: string): void {
    this.#apply({ compares: [], success: [{ kind: 'put', key, value }] });
  }

  #countWrite(): void {
    this.writesLeft -= 1;
    if (this.writesLeft === 0) throw new Error('interrupted');
  }

  #apply({ compares, success }: Txn): TxnOutcome {
    const holds = compares.every(
      (it) => it.target !== 'mod' || (this.stored.get(it.key)?.modRevision ?? 0) === it.revision,
    );
    const revision = (this.#revision += 1);
    for (const op of holds ? success : []) {
      if (op.kind === 'put')
        this.stored.set(op.key, { ...op, createRevision: 1, modRevision: revision, leaseId: undefined });
      if (op.kind === 'delete') this.stored.delete(op.key);
    }
    this.#countWrite();
    return { kind: holds ? 'done' : 'refused', revision, reads: [], sentAtMs: 0 };
  }

  #document(name: string, path: string): unknown {
    const { scope } = this;
    const { pause } = this.config;
    const members = ['leader', 'replica'].map((role, at) => ({
      name: `pg${at + 1}`,
      role,
      api_url: `http://pg${at + 1}/patroni`,
    }));
    if (path === '/cluster') return { members, pause };
    if (path === '/config') return this.config;
    if (path === '/history') return [[1, 100, 'no recovery target specified']];
    if (path !== '/patroni' && this.agents[name] === 'kornak') return { scope };
    const own = name === 'pg1' ? { role: 'master' } : { role: 'replica', ...this.replicaStatus };
    return { state: 'running', timeline: 2, database_system_identifier: '77', pause, patroni: { scope }, ...own };
  }
}

test('start pauses Patroni, and copies only what it no longer changes', async () => {
  const site = await new Site().start();
  expect(site.config).toEqual({ ttl: 30, pause: true });
  expect([...site.stored.keys()]).toEqual([keys.migration, keys.initialize, keys.config, keys.history]);
});

test.each<[string, (site: Site) => unknown, string]>([
  ['no Patroni', (site) => (site.agents = {}), 'KN2304'],
  ['a wrong password', (site) => (site.patchStatus = 401), 'KN2305'],
  ['an unreachable member', (site) => (site.agents = { pg1: 'patroni' }), 'KN2306'],
  ['two primaries', (site) => (site.replicaStatus = { role: 'primary' }), 'KN2306'],
  ['a rejected setting', (site) => (site.config = { synchronous_node_count: 0 }), 'KN2306'],
  ['an etcd that holds the cluster', (site) => site.put(keys.initialize, '77'), 'KN2307'],
])('start changes nothing with %s', async (_, arrange, expected) => {
  const site = new Site();
  arrange(site);
  await expect(site.start()).rejects.toMatchObject(code(expected));
  expect([site.config['pause'], site.stored.has(keys.migration)]).toEqual([undefined, false]);
});

test('nothing is copied until every member reports the pause', async () => {
  const site = Object.assign(new Site(), { replicaStatus: { pause: undefined } });
  await expect(site.start()).rejects.toMatchObject(code('KN2308'));
  await expect(finishMigration(site)).rejects.toMatchObject(code('KN2310'));
  expect([...site.stored.keys()]).toEqual([keys.migration]);
});

test.each([1, 2, 3, 4, 5, 6, 7])(
  'start and abort can be repeated after an interruption at write %i',
  async (writesLeft) => {
    const site = Object.assign(new Site(), { writesLeft });
    await site.start().catch(() => site.start());
    await abortMigration(site).catch(() => abortMigration(site));
    expect(site.writesLeft).toBeLessThanOrEqual(0);
    expect(site.config).toEqual({ ttl: 30 });
    await expect(finishMigration(site)).rejects.toMatchObject(code('KN2316'));
  },
);

test('abort keeps a pause from before the migration', async () => {
  const site = await Object.assign(new Site(), { config: { pause: true } }).start();
  await abortMigration(site);
  expect(site.config).toEqual({ pause: true });
});

test.each([{ role: 'primary' }, { timeline: 3 }, { database_system_identifier: '78' }])(
  'neither store is resumed after a replica changed to %j',
  async (replicaStatus) => {
    const site = Object.assign(await new Site().start(), { replicaStatus });
    await expect(abortMigration(site)).rejects.toMatchObject(code('KN2314'));
    site.runKornak('pg1', 'pg2');
    await expect(finishMigration(site, ['pg2'])).rejects.toMatchObject(code('KN2314'));
  },
);

test('finish needs every member that was not given up, and leaves the old store paused', async () => {
  const site = await new Site().start();
  site.runKornak('pg1');
  await expect(finishMigration(site)).rejects.toMatchObject(code('KN2313'));
  await expect(finishMigration(site, ['pg1'])).rejects.toMatchObject(code('KN2319'));
  await finishMigration(site, ['pg2']);
  await finishMigration(site);
  await expect(abortMigration(site)).rejects.toMatchObject(code('KN2315'));
  expect(site.config['pause']).toBe(true);
});

test('a resume or failover written directly to etcd has no effect, and finish lets no unproven replica lead', async () => {
  const site = await new Site().start();
  site.runKornak('pg1');
  site.put(keys.config, '{"synchronous_mode":true}');
  site.put(keys.failover, '{"member":"pg2"}');
  const failover = { value: undefined };
  expect((await readTarget(site)).view).toMatchObject({ config: { value: { paused: true } }, failover });
  await finishMigration(site, ['pg2']);
  expect((await readTarget(site)).view).toMatchObject({
    config: { value: { paused: false } },
    failover,
    sync: { value: { leader: 'pg1', voters: [] } },
  });
});

test('the checks of a dry run refuse what finish and abort would, and write nothing', async () => {
  const site = await new Site().start();
  await expect(checkFinish(site)).rejects.toThrow('pg1');
  await checkAbort(site);
  site.runKornak('pg1');
  await expect(checkAbort(site)).rejects.toThrow('pg1');
  await expect(checkFinish(site)).rejects.toMatchObject(code('KN2313'));
  await checkFinish(site, ['pg2']);
  expect((await readTarget(site)).view.migration?.value?.phase).toBe('moving');
  expect(await site.operations.list()).toMatchObject([{ detail: 'start' }]);
});
