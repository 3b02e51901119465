// The drill's network fault in network namespaces, and its writer on one PostgreSQL server.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { type NamespaceHost, namespacesMissing, Network } from '../../../lab/network/namespaces.ts';
import { programsMissing } from '../../../lab/process/programs-missing.ts';
import { Redacted } from '../../../src/core/model/redacted.ts';
import { until } from '../../../src/local/wait.ts';
import { isolationScript } from '../../../src/setup/drill/fault-scripts.ts';
import { RESET_TABLE_SQL, ROWS_SQL, whyNoLogin, Writer } from '../../../src/setup/drill/writer.ts';
import { LoneServer, withQuery } from '../../support/lone-server.ts';
import { decode, specOf } from '../../unit/setup/fixtures.ts';

const ADDRESS = '10.0.0.100';
const SPEC = specOf([1, 2, 3], `proxy: {virtual_ip: ${ADDRESS}}`);
const PATIENCE = { timeout: 20_000 };

describe.skipIf(programsMissing('nft') ?? namespacesMissing())('the network fault', () => {
  let network: Network;
  let victim: NamespaceHost;
  let peer: NamespaceHost;
  const bash = (host: NamespaceHost, script: string) => network.run(host, ['bash', '--norc', '-ec', script]);
  /** Nothing listens, so a packet that arrives is answered with a reset. */
  const reaches = async (from: NamespaceHost, target: string, prefix = '', limitS = 1): Promise<boolean> =>
    (await bash(from, `${prefix} timeout ${limitS} bash -c ': </dev/tcp/${target}'`)).stderr.includes('refused');

  async function isolate(limitS: number, spec = SPEC) {
    const [program, ...args] = [
      ...victim.enter,
      'bash',
      '--norc',
      '-ec',
      `exec 2>&1; ${isolationScript(spec, limitS)}`,
    ];
    const child = spawn(program, args, { detached: true });
    onTestFinished(() => void child.stdin.end());
    expect(String(await once(child.stdout, 'data'))).toMatch(/^caused \d/);
    return child;
  }

  beforeAll(async () => {
    network = await Network.create(`kornak-drill-${process.pid}`, ['10.0.0.1', '10.0.0.2']);
    [victim, peer] = network.hosts as [NamespaceHost, NamespaceHost];
    await bash(victim, `ip address add ${ADDRESS}/32 dev eth0; ip address add fd00::1/64 dev eth0`);
    // A new link can lose the first ARP request, and its retry comes after `reaches` has given up.
    await until('the hosts reach each other', () => reaches(peer, '10.0.0.1/22'));
  });
  afterAll(() => network.remove());

  it("blocks only the cluster's ports and address, until its input ends", async () => {
    const child = await isolate(60);
    // On a busy machine, starting bash can take more than a second.
    const open = [
      reaches(peer, '10.0.0.1/22', '', 15),
      reaches(peer, '10.0.0.1/5433', '', 15),
      reaches(victim, '10.0.0.1/5432', '', 15),
      reaches(victim, '10.0.0.2/2379', '', 15),
    ];
    const closed = [
      reaches(peer, '10.0.0.1/5432'),
      reaches(peer, `${ADDRESS}/80`),
      reaches(victim, '10.0.0.2/8008'),
      reaches(victim, '10.0.0.2/2379', 'setpriv --reuid=postgres'),
    ];
    expect(await Promise.all(open)).toEqual(open.map(() => true));
    expect(await Promise.all(closed)).toEqual(closed.map(() => false));
    child.stdin.end();
    await once(child, 'exit');
    expect((await bash(victim, 'nft list ruleset')).stdout).toBe('');
  });

  it('blocks the checks of a load balancer that keeps its own address', async () => {
    const child = await isolate(60, specOf([1, 2, 3], 'proxy: {load_balancer: db.example}'));
    await until('other ports are open', () => reaches(peer, `${ADDRESS}/80`));
    expect(await reaches(peer, `${ADDRESS}/5002`)).toBe(false);
    child.stdin.end();
    await once(child, 'exit');
  });

  it.each([
    ['IPv6', decode('cluster: c\nnodes: {a: "fd00::1", b: "fd00::2", c: "fd00::3"}\nproxy: {virtual_ip: "fd00::99"}')],
    ['an existing etcd', specOf([1, 2], 'etcd: {existing: {hosts: ["etcd.example:2479"]}}')],
  ])('has valid rules for %s', async (_, spec) => {
    expect(await bash(victim, `${isolationScript(spec, 1, 'check')}; nft list ruleset`)).toMatchObject({
      code: 0,
      stdout: '',
      stderr: '',
    });
  });

  it('ends at its deadline although its script is killed', async () => {
    process.kill(-Number((await isolate(4)).pid), 'SIGKILL');
    expect(await reaches(peer, `${ADDRESS}/5000`)).toBe(false);
    await expect.poll(() => reaches(peer, `${ADDRESS}/5000`), PATIENCE).toBe(true);
  });
});

it('the writer reconnects, and counts only commits that PostgreSQL has confirmed', async () => {
  const { target } = await LoneServer.start();
  const sql = (text: string) => withQuery(target, (query) => query(text));
  const url = `postgresql:///postgres?host=${target.host}&user=kornak_probe`;
  const place = { shell: undefined, url, password: new Redacted("it's $ecret") };
  expect(await whyNoLogin(place)).toContain('does not exist');
  await sql(`CREATE USER kornak_probe; CREATE SCHEMA AUTHORIZATION kornak_probe; ${RESET_TABLE_SQL}`);
  expect(await whyNoLogin(place)).toBeUndefined();

  const writer = new Writer(place);
  onTestFinished(() => writer.stop());
  const own = "FROM pg_stat_activity WHERE usename = 'kornak_probe'";
  const commitsAgain = (sinceMs = performance.now()) =>
    expect.poll(() => writer.hasCommittedSince(sinceMs), PATIENCE).toBe(true);
  const waitFor = async (standby: string): Promise<void> => {
    await sql(`ALTER SYSTEM SET synchronous_standby_names = '${standby}'`);
    await sql('SELECT pg_reload_conf()');
  };
  await commitsAgain();
  await waitFor('absent');
  for (const signal of ['pg_cancel_backend', 'pg_terminate_backend']) {
    await expect.poll(() => sql(`SELECT ${own} AND wait_event = 'SyncRep'`), PATIENCE).toHaveLength(1);
    const rows = await sql(ROWS_SQL);
    await sql(`SELECT ${signal}(pid) ${own}`);
    await expect.poll(() => sql(ROWS_SQL), PATIENCE).toHaveLength(rows.length + 1);
  }
  await waitFor('');
  await commitsAgain();
  writer.stop();
  await expect.poll(() => sql(`SELECT ${own}`), PATIENCE).toEqual([]);
  expect(writer.commits.at(-1)?.n).toBe(writer.commits.length + 2);
  expect(writer.sessions.map(({ kind }) => kind)).toEqual(['connected', 'disconnected', 'connected']);
});
