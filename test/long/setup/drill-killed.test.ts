// `setup drill` is killed in each kind of fault, on two nodes with a third host for etcd. The tests build on each other.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import { until } from '../../../src/local/wait.ts';
import { DRILL, drill, lastDrill, leftovers } from '../../support/drill.ts';
import { addressOf, type Client, clusterFile, installCluster, type SetupLab } from '../../support/setup-lab.ts';

const FILE = clusterFile([1, 2], `etcd: {hosts: {${[1, 2, 3].map((n) => `pg${n}: ${addressOf(n)}`).join(', ')}}}\n`);
const PATIENCE = { timeout: 60_000, interval: 2_000 };
/** Every fault changes what this prints on its host. A new backend briefly has the postmaster's command line. */
const SIGNS = 'pgrep --oldest -f "bin/postgres[ ]-D"; nft list tables | grep drill';

describe.skipIf(machinesMissing())('an interrupted fire drill', { timeout: 600_000 }, () => {
  let lab: SetupLab;
  let client: Client;

  beforeAll(async () => {
    ({ lab, client } = await installCluster(FILE));
    // Doctor warns of the killed PostgreSQL for this long.
    await lab.node(1).run('kornakctl edit-config --force -s kornak.alerts.failover_window=10');
    await client.startWriting();
  });
  afterAll(() => lab.remove());

  it.each(['switchover', 'postgres', 'primary-network'])(
    'leaves a healthy cluster if it is killed in %s',
    async (fault) => {
      const host = lab.node(await lab.leader(1));
      const before = (await host.try(SIGNS)).stdout;
      const running = lab.operator.try(`echo $$ > drill.pid; exec ${DRILL} --force --only ${fault}`);
      const caused = until('the fault has begun', async () => (await host.try(SIGNS)).stdout !== before, 60_000);
      expect(await Promise.race([caused, running])).toBe(true);
      await lab.operator.run('kill -KILL $(cat drill.pid)');
      await running;

      await expect.poll(() => leftovers(lab), PATIENCE).toBe('');
      await expect
        .poll(async () => (await lab.members(1)).map(({ Role, State }) => `${Role} ${State}`).toSorted(), PATIENCE)
        .toEqual(['Leader running', 'Sync Standby streaming']);
      await expect.poll(() => lab.node(1).try('kornakctl doctor'), PATIENCE).toMatchObject({ code: 0 });
      await client.acknowledges();
      expect(await client.lost()).toEqual([]);
      expect(await lastDrill(lab)).toMatchObject({ state: 'interrupted', detail: fault });
    },
  );

  it('keeps its record on a host that is cut off, and reconnects it when it is cancelled', async () => {
    const other = lab.node(3 - (await lab.leader(1)));
    const running = drill(lab, '--force --only primary-network --duration 5min');
    const explained = () => other.run('kornakctl explain last-failover');
    await expect
      .poll(explained, { ...PATIENCE, interval: 3_000 })
      .toMatch(new RegExp(`${other.name} is the leader[^]*last seen[^]*writable[^]*Detection: `));
    const [{ id }] = JSON.parse(await other.run('kornakctl operations --json'));
    await other.run(`kornakctl operations cancel ${id} --force`);
    expect((await running).code).toBe(1);
    await expect.poll(() => leftovers(lab), PATIENCE).toBe('');
    await expect.poll(() => drill(lab, '--dry-run'), PATIENCE).toMatchObject({ code: 0 });
    expect(await lastDrill(lab)).toMatchObject({ state: 'cancelled' });
  });

  it('passes afterwards, with the writer on a node if this machine cannot log in', async () => {
    await lab.operator.run('rm writing; mv shop.secrets away');
    const { code, stdout, stderr } = await drill(lab, '--force --only primary-network --duration 5s');
    await lab.operator.run('mv away shop.secrets');
    expect(code, stderr).toBe(0);
    expect(stdout).toMatch(/A writer on a node[^]*\| switchback /);
  });

  it('refuses if the only standby is tagged nofailover', async () => {
    const address = addressOf(3 - (await lab.leader(1)));
    await lab.apply(FILE.replace(address, `{address: ${address}, tags: {nofailover: true}}`));
    const { code, stderr } = await drill(lab, '--force');
    expect([code, stderr]).toEqual([1, expect.stringMatching(/KN2802.*nofailover/)]);
  });
});
