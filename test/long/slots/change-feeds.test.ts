// Consumers that create their own slots on a cluster with setup's defaults. The tests of each version build on each other.
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { InstalledCluster, installedMissing } from '../../../lab/installed/cluster.ts';
import type { InstalledNode } from '../../../lab/installed/node.ts';
import { binDirOf } from '../../support/postgres-versions.ts';
import { FeedConsumers } from './feed-consumers.ts';

const VERSIONS = [
  { version: 15, failover: [], copied: ['receiver', 'subscriber'] },
  { version: 18, failover: ['receiver', 'subscriber'], copied: ['plain'] },
];
const USABLE = `SELECT count(*) FROM pg_replication_slots s WHERE slot_type = 'logical' AND NOT temporary
  AND (to_jsonb(s) ->> 'failover' IS DISTINCT FROM 'true' OR to_jsonb(s) ->> 'synced' = 'true')`;

async function gapsOn(node: InstalledNode): Promise<readonly string[]> {
  const events = await node.run('kornakctl events --kind slots');
  return (events.match(/(?<=consumer of logical slot )\w+ (may|cannot)/g) ?? []).toSorted();
}

for (const { version, failover, copied } of VERSIONS) {
  const binDir = binDirOf(version);
  const slots = [...failover, ...copied];

  describe.skipIf(installedMissing() ?? binDir === undefined)(`change feeds on PostgreSQL ${version}`, () => {
    let cluster: InstalledCluster;
    let consumers: FeedConsumers;

    /** Waits until every replica has the slots, and returns the primary. */
    async function carried(): Promise<InstalledNode> {
      const primary = await cluster.primary();
      const usableOn = async (node: InstalledNode): Promise<string> => {
        if (failover.length > 0) {
          // Saves time: slots advance with these records, and the synchronization sleeps for up to 30 s or until a reload.
          await primary.sql('SELECT pg_log_standby_snapshot()');
          await node.sql('SELECT pg_reload_conf()');
        }
        return node.sql(USABLE);
      };
      for (const node of cluster.nodes.filter((each) => each !== primary))
        await expect.poll(() => usableOn(node), { timeout: 60_000, interval: 1_000 }).toBe(`${slots.length}`);
      return cluster.healthy();
    }

    beforeAll(async () => {
      cluster = await InstalledCluster.create(`postgresql: {version: ${version}}`);
      consumers = new FeedConsumers(cluster, binDir ?? '');
      const primary = await cluster.primary();
      await primary.sql(`ALTER ROLE shop REPLICATION; CREATE TABLE orders (id int PRIMARY KEY);
        GRANT ALL ON orders TO PUBLIC; CREATE PUBLICATION orders FOR TABLE orders`);
      await consumers.subscribe('subscriber', failover.length > 0);
      for (const slot of slots.filter((name) => name !== 'subscriber'))
        await consumers.receive(slot, !copied.includes(slot));
      consumers.startWriting();
      await consumers.missedBy('subscriber');
    });
    afterAll(async () => {
      await consumers.stop();
      await cluster.remove();
    });

    test.for(['switchover --force', 'restart shop --rolling --force'])(
      'no row is missed across "%s"',
      async (command) => {
        const before = await carried();
        await before.run(`kornakctl ${command}`);
        expect(await cluster.primary()).not.toBe(before);
        for (const slot of slots) expect(await consumers.missedBy(slot)).toEqual([]);
        expect(await gapsOn(before)).toEqual([]);
      },
    );

    test('they continue while one of the two replicas has no power', async () => {
      await carried();
      const replica = (await cluster.roles())('replica');
      await replica.cut();
      for (const slot of slots) expect(await consumers.missedBy(slot)).toEqual([]);
      await replica.boot();
      await cluster.healthy();
    });

    test('after a power loss all resume, failover slots miss no row, and the others report a possible gap', async () => {
      const before = await carried();
      const standbys = cluster.nodes.filter((node) => node !== before).map(({ name }) => name);
      expect(await before.sql("SELECT current_setting('synchronized_standby_slots', true)")).toBe(
        failover.length > 0 ? standbys.join() : '',
      );
      await before.cut();
      const primary = await cluster.primary();
      const missed = await Promise.all(slots.map((slot) => consumers.missedBy(slot)));
      expect(missed.slice(0, failover.length).flat()).toEqual([]);
      await expect.poll(() => gapsOn(primary), { timeout: 15_000 }).toEqual(copied.map((slot) => `${slot} may`));
    });
  });
}
