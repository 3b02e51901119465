// The faults and the planned switchover of the outages benchmark.
import { setTimeout as sleep } from 'node:timers/promises';
import type { InstalledNode } from '../../lab/installed/node.ts';
import { CRASHES } from '../crash/once.ts';
import type { OpenShop } from './shop.ts';

interface Roles {
  readonly primary: InstalledNode;
  /** A synchronous standby. */
  readonly standby: InstalledNode;
  /** The other replica, which is synchronous too in quorum mode. */
  readonly other: InstalledNode;
}

interface Fault {
  /** As Date.now() counts it. */
  readonly wallMs: number;
  /** Brings the node back, unless it returns by itself. */
  readonly undo?: () => Promise<void>;
}

export interface Outage {
  readonly title: string;
  readonly victim: 'primary' | 'standby';
  readonly changesPrimary?: true;
  /** Moves etcd's leader to this machine first. Otherwise it stays where the cluster has it. */
  readonly etcdLeaderOn?: keyof Roles;
  /** Runs until shortly before the fault. */
  readonly before?: (shop: OpenShop, primary: InstalledNode) => Promise<void>;
  readonly cause: (victim: InstalledNode, roles: Roles, shop: OpenShop) => Promise<Fault>;
}

/** One transaction that writes at most 10 MB a second, because the lab's switch is too slow for much more. */
const BULK_INSERT = `DO $$BEGIN FOR batch IN 1..1200 LOOP
  INSERT INTO bulk SELECT repeat('x', 1000) FROM generate_series(1, 1000); PERFORM pg_sleep(0.1);
END LOOP; END$$`;
const BULK_MS = 5_000;

async function startBulkInsert({ lab: { cluster }, url }: OpenShop): Promise<void> {
  await cluster.sql(url, 'CREATE TABLE IF NOT EXISTS bulk (payload text)');
  const ended = cluster.sql(url, BULK_INSERT).catch(String);
  const early = await Promise.race([ended, sleep(BULK_MS + Math.random() * 100)]);
  if (early !== undefined) throw new Error(`the bulk insert ended before the fault: ${early}`);
}

async function cutPower(victim: InstalledNode): Promise<Fault> {
  return { wallMs: await CRASHES['power-lost'](victim), undo: () => victim.boot() };
}

export const OUTAGES = {
  switchover: {
    title: 'Planned switchover',
    victim: 'primary',
    // patronictl exits with 0 after a refused switchover too.
    changesPrimary: true,
    async cause(_, { standby }, { ctl }) {
      const wallMs = Date.now();
      await standby.run(`${ctl} switchover --force --candidate ${standby.name}`);
      return { wallMs };
    },
  },
  killed: {
    title: 'PostgreSQL is killed',
    victim: 'primary',
    cause: async (victim) => ({ wallMs: await CRASHES['postmaster-killed'](victim) }),
  },
  power: { title: 'Power cut', victim: 'primary', etcdLeaderOn: 'other', cause: cutPower },
  'power-etcd': { title: "Power cut, with etcd's leader", victim: 'primary', etcdLeaderOn: 'primary', cause: cutPower },
  'power-bulk': {
    title: 'Power cut during a bulk insert',
    victim: 'primary',
    etcdLeaderOn: 'other',
    before: startBulkInsert,
    cause: cutPower,
  },
  'standby-power': { title: 'A standby loses power', victim: 'standby', etcdLeaderOn: 'other', cause: cutPower },
  'standby-stall': {
    title: "A standby's disk stalls",
    victim: 'standby',
    cause: async (victim) => ({ wallMs: Date.now(), undo: await victim.stallVolume() }),
  },
} as const satisfies Readonly<Record<string, Outage>>;

export type OutageId = keyof typeof OUTAGES;
