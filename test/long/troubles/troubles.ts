// The table's columns.
import type { ChecksumRecord } from '../../../src/features/checksums/record.ts';
import { until } from '../../../src/local/wait.ts';
import { api, DATA_DIR, type Node, type Roles, sql } from './rig.ts';

export interface Trouble {
  readonly name: string;
  /** No client goes through this node's proxies. */
  readonly victim?: 'spare' | 'primary';
  /** By default, it begins just before each operation. One that is `held` stays until an operation stops because of it. */
  readonly timing?: 'held' | 'midway';
  /** A message names the cause if one of its lines matches this, and has the victim's name. */
  readonly cause: RegExp;
  begin(roles: Roles): Promise<unknown>;
  end(roles: Roles): Promise<unknown>;
}

const SILENT =
  /not answer|no answer|stopped answering|not respond|unreachable|cannot reach|missing|down|not running|not joined|streaming/;
const VOLUME = '/var/lib/postgresql';

/** All of its processes stop, but its kernel keeps their connections open. */
const FROZEN: Trouble = {
  name: 'the spare is frozen',
  victim: 'spare',
  cause: SILENT,
  begin: ({ spare }) => spare.host.group.freeze(),
  end: ({ spare }) => spare.host.group.thaw(),
};

const writeWal = (node: Node, mb: number) =>
  sql(node, `SELECT pg_logical_emit_message(true, 'lab', repeat('x', 1000000)) FROM generate_series(1, ${mb})`);
let moreWal: NodeJS.Timeout | undefined;

/** It keeps answering the primary, but falls further behind. Operations would rightly wait for a replica that catches up. */
const BEHIND: Trouble = {
  name: 'the spare is far behind',
  victim: 'spare',
  cause: /behind|caught up|not replayed|\blag/,
  async begin({ primary, spare }) {
    const rule = 'ip saddr != 127.0.0.1 tcp sport 5432 meta length > 1000 limit rate over 200 kbytes/second drop';
    await spare.run('nft -f -', `table ip slow { chain input { type filter hook input priority 0; ${rule}; }; }`);
    await writeWal(primary, 84);
    // After a switchover, the former primary refuses this.
    moreWal = setInterval(() => void writeWal(primary, 1).catch(() => clearInterval(moreWal)), 1_000).unref();
  },
  end({ spare }) {
    clearInterval(moreWal);
    return spare.run('nft delete table ip slow');
  },
};

async function untilDamage({ standby, spare }: Roles, isWanted: boolean): Promise<void> {
  const check = async (): Promise<true> => {
    const status = await api<{ members: ChecksumRecord[] }>(standby, '/kornak/checksums/status');
    const isReported = status.members.some(({ member, damaged }) => member === spare.name && damaged.length > 0);
    if (isReported !== isWanted) throw new Error(JSON.stringify(status));
    return true;
  };
  // A member needs up to a minute to notice the new interval, and then waits for the others' passes.
  await until(`the damage is ${isWanted ? 'reported' : 'gone'}`, check, 150_000);
}

function checkEvery(node: Node, seconds: number): Promise<string> {
  return node.run(`kornakctl edit-config --force -s 'kornak.checksums={interval: ${seconds}, max_rate: 1GB}'`);
}

/** A checksum pass has reported the page. */
const DAMAGED: Trouble = {
  name: 'the spare has a damaged page',
  victim: 'spare',
  timing: 'held',
  cause: /damage|checksum/,
  async begin(roles) {
    const { primary, standby, spare } = roles;
    const lsn = await sql(primary, 'CHECKPOINT; SELECT pg_current_wal_lsn()');
    await until(
      'it has replayed',
      async () => (await sql(spare, `SELECT pg_last_wal_replay_lsn() >= '${lsn}'`)) === 't',
    );
    const file = await sql(spare, "CHECKPOINT; SELECT pg_relation_filepath('cold')");
    await spare.run(`cd ${DATA_DIR}; dd of=${file} bs=1 seek=12000 conv=notrunc,nocreat,fsync`, 'damage');
    await checkEvery(standby, 10);
    await untilDamage(roles, true);
    await checkEvery(standby, 3_600);
  },
  async end(roles) {
    await roles.standby.run(`kornakctl --strict-exit reinit shop ${roles.spare.name} --force --wait`);
    await untilDamage(roles, false);
  },
};

/** The volume has PostgreSQL's data and the agent's state, but not etcd's. Writing back frees blocks that were only reserved. */
const FILL = `findmnt -n -o SOURCE --mountpoint ${VOLUME} | grep -q ^/dev/loop
  cd ${VOLUME}; for pass in 1 2; do sync -f .; fallocate -l 1T $(mktemp -u filler.XXXXXX) || :; done`;

const FULL: Trouble = {
  name: "the spare's disk is full",
  victim: 'spare',
  timing: 'held',
  cause: /\bfull\b|space|ENOSPC/,
  begin: ({ primary, spare }) =>
    until('its replay has failed', async () => {
      await spare.run(FILL);
      await sql(primary, 'CREATE TABLE big AS SELECT generate_series(1, 20000); DROP TABLE big');
      const senders = await sql(primary, 'SELECT application_name FROM pg_stat_replication');
      return !senders.includes(spare.name);
    }),
  end: ({ spare }) => spare.run(`rm ${VOLUME}/filler.*`),
};

export const OF_SPARE = [FROZEN, BEHIND, FULL, DAMAGED];

const onAll = ({ primary, standby, spare }: Roles, act: (node: Node) => Promise<unknown>) =>
  Promise.all([primary, standby, spare].map(act));

/** Its packets are dropped, so each request has to time out. The primary continues in failsafe mode. */
export const ETCD_AWAY: Trouble = {
  name: 'etcd is away',
  cause: /etcd/,
  begin: (roles) =>
    onAll(roles, (node) =>
      node.run(
        'nft -f -',
        'table ip away { chain input { type filter hook input priority 0; tcp dport 2379 drop; }; }',
      ),
    ),
  end: (roles) => onAll(roles, (node) => node.run('nft delete table ip away')),
};

/** Its machine loses power, so no peer gets a reset. */
export const PRIMARY_DIES: Trouble = {
  name: 'the primary dies midway',
  victim: 'primary',
  timing: 'midway',
  cause: new RegExp(`${SILENT.source}|no longer|leader`),
  begin: ({ primary }) => primary.cut(),
  end: ({ primary }) => primary.boot(),
};
