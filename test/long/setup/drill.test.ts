// `setup drill` on one cluster with a virtual IP: a complete drill, and then planted mistakes. At the end, its CA expires.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import { PACKAGE_ROOT } from '../../../src/local/paths.ts';
import { drill, lastDrill, leftovers } from '../../support/drill.ts';
import { type Client, clusterFile, installCluster, type SetupLab } from '../../support/setup-lab.ts';
import { describeExpiredCa } from './cases/expired-ca.ts';

const RESULTS = join(PACKAGE_ROOT, 'build/results');
const NODES = [1, 2, 3];
const ADDRESS = '10.0.0.100';
const FILE = clusterFile(NODES, `proxy: {virtual_ip: ${ADDRESS}}\nfirewall: true`);
const PATIENCE = { timeout: 45_000, interval: 500 };
const OBJECTS = 'SELECT count(*) FROM pg_class';

describe.skipIf(machinesMissing())('a fire drill', { timeout: 600_000 }, () => {
  let lab: SetupLab;
  let client: Client;
  const onAll = (script: string): Promise<string[]> => Promise.all(NODES.map((node) => lab.node(node).run(script)));
  const holders = async (): Promise<number[]> =>
    (await onAll(`ip address show to ${ADDRESS}`)).flatMap((text, at) => (text === '' ? [] : [at + 1]));

  beforeAll(async () => {
    ({ lab, client } = await installCluster(FILE));
  });
  afterAll(() => lab.remove());

  it("shows its plan, and starts only for the cluster's name", async () => {
    const { code, stdout, stderr } = await drill(lab, '', 'y\n');
    expect([code, stderr]).toEqual([1, expect.stringContaining('KN2801')]);
    expect(stdout).toContain(`this machine commits through:\n  postgresql://kornak_probe@${ADDRESS}:5000/`);
    expect(stdout).toContain('Clients will be interrupted');
    expect(await lastDrill(lab)).toBeUndefined();
  });

  it('passes, and leaves the cluster as it was', async () => {
    const leader = await lab.leader(1);
    const objects = await client.sql(OBJECTS);
    const { code, stdout, stderr } = await drill(lab, '--duration 10s', 'shop\n');
    mkdirSync(RESULTS, { recursive: true });
    writeFileSync(join(RESULTS, 'drill.txt'), stdout);
    expect(code, stderr).toBe(0);
    for (const fault of ['switchover', 'postgres', 'agent', 'standby-network', 'primary-network'])
      expect(stdout).toMatch(new RegExp(String.raw`^\| ${fault} .* s \| +0 \| +[\d.]+ s \|`, 'm'));
    expect(stdout).toMatch(/^\| primary-network .*failover/m);
    expect(stdout).toMatch(/time went in primary-network[^]*detected the failure[^]*was promoted/);
    expect(stdout).toContain('took the virtual IP');
    expect([await lab.leader(1), await client.sql(OBJECTS)]).toEqual([leader, objects]);
    expect(await lastDrill(lab)).toMatchObject({ state: 'succeeded' });
    await expect.poll(() => leftovers(lab), PATIENCE).toBe('');
  });

  it('returns the primary to a node that has just rejoined', async () => {
    const leader = await lab.leader(1);
    const { code, stderr } = await drill(lab, '--force --only postgres');
    expect([code, await lab.leader(1)], stderr).toEqual([0, leader]);
  });

  it('fails if the network does not follow the virtual IP, and still puts the primary back', async () => {
    const leader = await lab.leader(1);
    const [holder] = await holders();
    const fault = holder === leader ? 'primary-network' : 'standby-network';
    await client.sql('SELECT');
    const entry = await lab.operator.run(`ip neighbor show to ${ADDRESS} | cut -d' ' -f1-5`);
    await lab.operator.run(`ip neighbor replace ${entry} nud permanent`);
    const { code, stdout } = await drill(lab, `--force --json --duration 5s --only ${fault}`);
    await lab.operator.run(`ip neighbor delete ${entry}`);
    expect([code, JSON.parse(stdout)]).toMatchObject([1, { ok: false, code: 'KN2808' }]);
    expect(JSON.parse(stdout).faults[0]).toMatchObject({ fault, had_virtual_ip: true, lost_commits: 0 });
    expect(await lastDrill(lab)).toMatchObject({ state: 'failed', problem: { code: 'KN2808' } });
    expect(await lab.leader(1)).toBe(leader);
  });

  it('refuses if VRRP is blocked', async () => {
    await onAll(
      `nft 'table inet mistake { chain input { type filter hook input priority 0; meta l4proto 112 drop; }; }'`,
    );
    await expect.poll(holders, PATIENCE).toEqual(NODES);
    const { code, stderr } = await drill(lab, '--force');
    await onAll('nft delete table inet mistake');
    expect([code, stderr]).toEqual([1, expect.stringMatching(/KN2802.*virtual IP[^]*allow VRRP/)]);
    await expect.poll(holders, PATIENCE).toHaveLength(1);
  });

  describeExpiredCa(() => ({ lab, client }), FILE);
});
