// The installed cluster in three routed subnets, through a local proxy and a stand-in for a cloud's load balancer.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { DriverLab } from '../../../lab/drivers/driver-lab.ts';
import { stalled } from '../../../lab/drivers/writer.ts';
import { OTHER_APP_ADDRESS as BALANCER } from '../../../lab/installed/cluster.ts';
import type { InstalledNode } from '../../../lab/installed/node.ts';
import { balancerConfig, httpStatus, startHaproxy } from '../../../lab/proxy/host-haproxy.ts';
import { WAYS_IN } from '../../../src/client/connect/haproxy-text.ts';
import { PROBE_ERRORS } from '../../../src/errors/features/probe.ts';
import { failuresOf, LOAD_BALANCER, PROBE_RUN } from '../../../src/features/probe/status.ts';
import type { Program } from '../../../src/local/process/launch.ts';
import { until } from '../../../src/local/wait.ts';
import { all, MISSING } from '../drivers/fixtures.ts';

async function probe(node: InstalledNode, flags = '') {
  return PROBE_RUN.parse(JSON.parse((await node.try(`kornakctl probe --json ${flags}`)).stdout));
}

describe.skipIf(MISSING)('a cluster without a virtual IP', () => {
  let lab: DriverLab;
  let balancer: Program;

  async function statuses(node: InstalledNode): Promise<string> {
    return (await Promise.all(WAYS_IN.map((way) => lab.healthStatus(node, way)))).join(' ');
  }

  async function startBalancer(): Promise<void> {
    const { cluster } = lab;
    for (const node of cluster.nodes)
      await until(`${node.name} is healthy`, async () => (await statuses(node)) === '200 200 200');
    const config = balancerConfig(cluster.nodes.map(({ address }) => address));
    balancer = await startHaproxy(cluster.otherApp, config, join(cluster.dir, 'balancer'));
    await until('the balancer answers', () => cluster.sql(cluster.url(BALANCER, 5000), 'SELECT 1'));
  }

  /** Every answer that the nodes' health URLs give until `work` ends. */
  async function statusesDuring(nodes: readonly InstalledNode[], work: Promise<unknown>): Promise<readonly string[]> {
    const seen = new Set<string>();
    const ended = work.then(() => true);
    const look = async (): Promise<false> => {
      for (const node of nodes) seen.add(await statuses(node));
      return sleep(300, false);
    };
    while (!(await Promise.race([ended, look()])));
    return [...seen];
  }

  /** As many clients as hosts, which the balancer uses in turn. */
  async function connectBalanced(...flags: string[]) {
    const commands = await Promise.all(lab.cluster.nodes.map(() => lab.build({ driver: 'psql', flags })));
    return Promise.all(commands.map((command) => lab.start(command)));
  }

  beforeAll(async () => {
    lab = await DriverLab.create({ routed: { floating: [] }, loadBalancer: BALANCER });
    await startBalancer();
  });
  afterEach(() => lab.stopClients());
  afterAll(() => lab.remove());

  test('answers health checks only from allowed clients', async () => {
    const node = lab.cluster.at('pg1');
    expect(await httpStatus(node.host, 'http://127.0.0.1:5002/write')).toBe(200);
    const stranger = await node.try("curl -sS --noproxy '*' --interface 127.0.0.9 http://127.0.0.1:5002/write");
    // If the reset arrives early, curl reports that it could not connect.
    expect(stranger).toMatchObject({
      stdout: '',
      stderr: expect.stringMatching(/reset|Empty reply|Failed to connect/) as string,
    });
  });

  test('prints and probes the balancer, and names it when it fails', async () => {
    const node = await lab.cluster.primary();
    expect(await lab.printed({ driver: 'psql' })).toContain(`@${BALANCER}:5000/shop?sslmode=verify-full`);
    const { endpoints } = await probe(node, '--repair');
    expect(endpoints.filter(({ host, state }) => host === LOAD_BALANCER && state === 'ok')).toHaveLength(3);
    balancer.signal('SIGKILL');
    const failures = failuresOf(await probe(node));
    await startBalancer();
    expect(failures.map(({ failure }) => failure.code)).toEqual([PROBE_ERRORS.balancerFailed.code]);
  });

  test('gives pooled clients no error in a switchover, and stays healthy', async () => {
    const { cluster } = lab;
    const roles = await cluster.roles();
    const local = await lab.connect(all('--pooled', ...(await lab.startLocalProxy(roles('leader')))));
    const writers = [...local, ...(await connectBalanced('--pooled'))].map((client) => lab.write(client));
    expect(await stalled(writers, 20_000)).toEqual([]);
    const switchover = roles('leader').run(`kornakctl switchover --force --candidate ${roles('sync_standby').name}`);
    expect(await statusesDuring(cluster.nodes, switchover)).toEqual(['200 200 200']);
    expect((await cluster.healthy()).name).toBe(roles('sync_standby').name);
    expect(await stalled(writers, 20_000)).toEqual([]);
    expect(writers.flatMap(({ errors }) => errors)).toEqual([]);
    expect(await lab.lost(writers)).toEqual([]);
  });

  test('fails the URLs of a host whose gate closes, but not for a slow agent', async () => {
    const node = (await lab.cluster.roles())('replica');
    const others = lab.cluster.nodes.filter((each) => each !== node);
    // This HAProxy reaches no agent and no server, and the others see one agent that does not answer.
    await node.run(`nft 'table inet cut { chain out { type filter hook output priority 0;
      tcp dport { 5432, 8008 } tcp flags syn reject with tcp reset; }; }'`);
    await node.signal('kornak', 'SIGSTOP');
    try {
      const closed = until('the URLs fail', async () => (await statuses(node)) === '503 503 503', 40_000);
      expect(await statusesDuring(others, closed)).toEqual(['200 200 200']);
    } finally {
      await node.run('nft delete table inet cut');
      await node.signal('kornak', 'SIGCONT');
    }
    await until('the URLs pass', async () => (await statuses(node)) === '200 200 200');
  });

  test("writes again through the balancer after the primary's machine loses power", async () => {
    const primary = await lab.cluster.healthy();
    const others = lab.cluster.nodes.filter((each) => each !== primary);
    const writers = (await connectBalanced()).map((client) => lab.write(client));
    expect(await stalled(writers, 20_000)).toEqual([]);
    await primary.cut();
    const waiting = stalled(writers, 30_000);
    expect(await statusesDuring(others, waiting)).toEqual(['200 200 200']);
    expect([await waiting, await lab.lost(writers)]).toEqual([[], []]);
  });
});
