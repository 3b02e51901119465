// Migrations of real Patroni clusters from other stores, under writes.
import { Resolver } from 'node:dns/promises';
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../../src/local/network/ports.ts';
import { findProgram, launch } from '../../../src/local/process/launch.ts';
import { run } from '../../../src/local/process/run.ts';
import { kornakCommand, type TestCluster, type TestMember, until } from '../../support/kornak-cluster.ts';
import { recordsOf } from '../../support/operation-records.ts';
import { PATRONI } from '../../support/patroni-member.ts';
import {
  allRunning,
  etcdHost,
  follow,
  keepWriting,
  PATIENCE_MS,
  patroniCluster,
  replaceAgents,
} from '../../support/store-migration.ts';

const CONSUL = findProgram('consul') ?? '/opt/kornak-test/consul/bin/consul';

async function failOver(cluster: TestCluster, primary: TestMember, rows: number): Promise<TestMember> {
  await primary.killNode();
  const successor = await cluster.primary(PATIENCE_MS, primary);
  await successor.sql('insert into written values (1)');
  expect(await successor.sql('select count(*)::int from written')).toEqual([{ count: rows + 1 }]);
  return successor;
}

async function refusal(member: TestMember, ...args: readonly string[]): Promise<string | undefined> {
  return /KN\d{4}/.exec((await member.ctl(...args)).stderr)?.[0];
}

test.skipIf(!existsSync(PATRONI))(
  'a strictly synchronous cluster moves from etcd v2 after an aborted attempt',
  { timeout: 300_000 },
  async () => {
    const cluster = await patroniCluster((it) => ({ etcd: { host: etcdHost(it) } }), {
      synchronous_mode: true,
      synchronous_mode_strict: true,
    });
    await cluster.synchronous();
    const primary = await cluster.primary();
    const [replica = primary, last = primary] = cluster.others(primary);
    const stopWriting = await keepWriting(cluster, primary);
    const standbys = await primary.show('synchronous_standby_names');

    await follow(cluster, 'start', replica);
    expect.soft(await refusal(primary, 'migrate', 'finish')).toBe('KN2311');
    await follow(cluster, 'stop Patroni', primary, replica);
    const misdirected = await run(['env', 'KORNAK_NAMESPACE=/other/', ...kornakCommand(replica.file)], {
      timeoutMs: 20_000,
    });
    expect.soft(misdirected.stderr).toContain('KN2321');
    await follow(cluster, 'start Kornak', primary, replica);
    await until('Kornak waits for the last Patroni', async () => (await primary.log()).includes('KN2311'), PATIENCE_MS);
    expect.soft(await cluster.storeValue(`members/${primary.name}`)).toBeUndefined();
    await follow(cluster, 'stop Patroni', last);
    await follow(cluster, 'start Kornak', last);
    await allRunning(cluster);

    const body = { leader: primary.name, candidate: replica.name };
    for (const path of ['/switchover', '/failover', '/reinitialize'])
      expect.soft((await replica.api(path, { method: 'POST', body })).text).toContain('during the migration');
    expect.soft((await primary.api('/config', { method: 'PATCH', body: { pause: null } })).status).toBe(400);
    expect.soft(await refusal(primary, 'migrate', 'abort')).toBe('KN2312');
    expect.soft(await primary.show('synchronous_standby_names')).toBe(standbys);

    await follow(cluster, 'go back', primary, replica, last);
    await allRunning(cluster);
    await follow(cluster, 'abort', primary);
    await until(
      'Patroni has resumed',
      async () => (await primary.api('/patroni')).json['pause'] === undefined,
      PATIENCE_MS,
    );
    expect.soft((await run(kornakCommand(replica.file))).stderr).toContain('KN2316');

    await follow(cluster, 'start', primary);
    await replaceAgents(cluster, primary);
    await follow(cluster, 'finish', replica);
    expect.soft(await refusal(primary, 'migrate', 'abort')).toBe('KN2315');
    const steps = (await recordsOf(primary, 'migration')).filter(({ state }) => state === 'succeeded');
    expect.soft(steps.map(({ detail }) => detail).toReversed()).toEqual(['start', 'abort', 'start', 'finish']);
    await failOver(cluster, primary, await stopWriting());
  },
);

async function startConsul(): Promise<{ readonly host: string; readonly ports: (tag: string) => Promise<string> }> {
  const [http, dns, server, lan] = await freePorts(4);
  const ports = `ports { http=${http} dns=${dns} server=${server} serf_lan=${lan} serf_wan=-1 grpc=-1 }`;
  const flags = ['-dev', '-bind=127.0.0.1', '-client=127.0.0.1', '-hcl=disable_update_check=true', `-hcl=${ports}`];
  const consul = launch({ command: [CONSUL, 'agent', ...flags], orphanSignal: 'KILL' });
  onTestFinished(() => consul.signal('SIGKILL'));
  const resolver = new Resolver({ timeout: 1_000, tries: 1 });
  resolver.setServers([`127.0.0.1:${dns}`]);
  const lookUp = async (name: string): Promise<string> =>
    (await resolver.resolveSrv(`${name}.service.consul`).catch(() => [])).map(({ port }) => port).join();
  await until('Consul answers', async () => (await lookUp('consul')) !== '', PATIENCE_MS);
  return { host: `127.0.0.1:${http}`, ports: (tag) => lookUp(`${tag}.demo`) };
}

/** Closes the sessions of a server whose checks fail for a moment. Its socket is in the primary's directory. */
async function startHaproxy({ members }: TestCluster, { dir }: TestMember) {
  const [port = 0] = await freePorts(1);
  const file = join(dir, 'haproxy.cfg');
  const socket = join(dir, 'admin.sock');
  const servers = members.map((it, at) => `server pg${at + 1} 127.0.0.1:${it.port} check port ${it.apiPort}\n`);
  await writeFile(
    file,
    `global
      maxconn 100
      stats socket ${socket} level admin
    listen primary
      bind 127.0.0.1:${port}
      timeout connect 5s
      timeout check 10s
      option httpchk GET /primary
      default-server inter 300ms fall 2 rise 1 on-marked-down shutdown-sessions
      ${servers.join('')}`,
  );
  const haproxy = launch({ command: ['haproxy', '-db', '-f', file], orphanSignal: 'KILL' });
  onTestFinished(() => haproxy.signal('SIGKILL'));
  const serversUp = async (): Promise<string | undefined> =>
    (await run(['socat', '-', `UNIX:${socket}`], { input: 'show stat\n' })).stdout.match(/pg\d(?=,.*,UP)/g)?.join();
  const routesTo = (member: TestMember): Promise<unknown> =>
    until(
      `HAProxy routes to ${member.name}`,
      async () => (await serversUp()) === `pg${members.indexOf(member) + 1}`,
      20_000,
    );
  return { port, routesTo };
}

test.skipIf(![PATRONI, CONSUL].every(existsSync) || !['haproxy', 'socat'].every(findProgram))(
  "an asynchronous cluster moves from Consul behind HAProxy, which follows a failover, as Consul's DNS does",
  { timeout: 300_000 },
  async () => {
    const { host, ports } = await startConsul();
    const resolves = (tag: string, member: TestMember | undefined): Promise<unknown> =>
      until(`${tag} resolves to ${member?.name}`, async () => (await ports(tag)) === String(member?.port), 20_000);
    const consul = { host, register_service: true, service_check_interval: '1s' };
    const cluster = await patroniCluster(() => ({ consul }), { ttl: 20, retry_timeout: 5 });
    const primary = await cluster.primary();
    await resolves('master', primary);
    const haproxy = await startHaproxy(cluster, primary);
    await haproxy.routesTo(primary);
    const stopWriting = await keepWriting(cluster, primary, haproxy.port);

    await follow(cluster, 'start', primary);
    await follow(cluster, 'suspend checks', primary);
    await replaceAgents(cluster, primary);
    await resolves('master', primary);
    await follow(cluster, 'resume checks', primary);
    await follow(cluster, 'finish', primary);
    expect.soft(await cluster.storeValue('config')).not.toContain('ignore_slots');

    const successor = await failOver(cluster, primary, await stopWriting());
    await haproxy.routesTo(successor);
    await resolves('master', successor);
    await resolves('primary', successor);
    await resolves(
      'replica',
      cluster.others(primary).find((member) => member !== successor),
    );
  },
);
