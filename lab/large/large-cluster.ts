// The installed cluster with what makes a large database slow to recover: much WAL since the checkpoint, replay lag, and
// disks of cloud speed. The tables themselves stay small, so that one cluster can be prepared again and again.
// The disks are in memory, so allow about 16 GB for 2 GB of WAL. A cgroup limits them to 250 MB/s, without added latency or an IOPS
// limit, and etcd is not on them. A power cut loses no unsynced write. Under cgroup v1, background writeback is not limited.
import { until } from '../../src/local/wait.ts';
import { DriverLab } from '../drivers/driver-lab.ts';
import type { InstalledNode } from '../installed/node.ts';
import type { PatroniTimings } from '../installed/patroni.ts';
import { LOAD_SCHEMA } from './load.ts';

export const DISK_MB_PER_SECOND = 250;
export const RECOVERY_MS = 180_000;
/** Only the lab and the agents start checkpoints. */
const PARAMETERS = { shared_buffers: '512MB', max_wal_size: '64GB', checkpoint_timeout: '1h' };
const MB = 2 ** 20;
/** Each call of `write_wal` stays well within the time limit of a command. */
const BATCH_MB = 500;

/** Inserts indexed rows of 1 kB into eight tables in turn, and empties each one first. */
const WRITE_WAL = `CREATE SEQUENCE turns MAXVALUE 8 CYCLE;
SELECT format('CREATE TABLE bulk%s (id int PRIMARY KEY, body text)', generate_series(1, 8)) \\gexec
CREATE PROCEDURE write_wal(bytes numeric) LANGUAGE plpgsql AS $$
DECLARE goal pg_lsn := pg_current_wal_insert_lsn() + bytes;
BEGIN
  WHILE pg_current_wal_insert_lsn() < goal LOOP
    EXECUTE format(
      'TRUNCATE bulk%1$s; INSERT INTO bulk%1$s SELECT generate_series(0, %2$s), %3$L',
      nextval('turns'), least(25000, div(goal - pg_current_wal_insert_lsn(), 1100)), repeat(md5(goal::text), 32));
    COMMIT;
  END LOOP;
END $$`;

export class LargeCluster {
  readonly lab: DriverLab;
  readonly #volumeMB: number;

  /** The disks are in memory if there is room. They need about five times `maxWalMB` together. */
  static async create(maxWalMB: number, patroni?: PatroniTimings): Promise<LargeCluster> {
    const volumeMB = 4_000 + 3 * maxWalMB;
    const lab = await DriverLab.create({ patroni, volumeMB }, PARAMETERS);
    try {
      await (await lab.cluster.primary()).sql(`${LOAD_SCHEMA}; ${WRITE_WAL}`);
      return new LargeCluster(lab, volumeMB);
    } catch (error) {
      await lab.remove();
      throw error;
    }
  }

  private constructor(lab: DriverLab, volumeMB: number) {
    this.lab = lab;
    this.#volumeMB = volumeMB;
  }

  /**
   * Leaves every member with `walMB` of replayed WAL since its last checkpoint, and with a slow disk. A machine that is
   * off comes back with an empty disk, because a clone of the small tables is faster than a recovery and a rewind.
   */
  async prepare(walMB: number): Promise<void> {
    const { cluster } = this.lab;
    const primary = await cluster.primary();
    for (const node of cluster.nodes) {
      if (!node.isOn) await node.newVolume(this.#volumeMB);
      await node.boot();
      await node.limitVolume(0);
    }
    const standbys = cluster.nodes.filter((node) => node !== primary);
    const areStreaming = async (): Promise<boolean> => {
      // Patroni's clone would wait for a spread checkpoint.
      await primary.sql('CHECKPOINT');
      return (await this.streamingFrom(primary)).length === standbys.length;
    };
    await until('both standbys stream', areStreaming, RECOVERY_MS);
    await this.prepareServers(primary, standbys, walMB);
  }

  /** Like `prepare`, for these running servers only. It needs no agent. */
  async prepareServers(primary: InstalledNode, standbys: readonly InstalledNode[], walMB: number): Promise<void> {
    const nodes = [primary, ...standbys];
    await Promise.all(nodes.map((node) => node.limitVolume(0)));
    await primary.sql('TRUNCATE writes; CHECKPOINT');
    await replayed(primary, standbys);
    await Promise.all(standbys.map((node) => node.sql('CHECKPOINT')));
    await Promise.all(nodes.map((node) => node.run('fstrim /var/lib/postgresql')));
    // Filling each new segment with zeros first would double the writes.
    await alterSystem(nodes, 'SET wal_init_zero = off');
    await writeWal(primary, walMB);
    await replayed(primary, standbys);
    await alterSystem(nodes, 'RESET wal_init_zero');
    // In production this WAL takes minutes to write, and the kernel writes its dirty pages meanwhile.
    await Promise.all(nodes.map((node) => node.run('sync -f /var/lib/postgresql')));
    await Promise.all(nodes.map((node) => node.limitVolume(DISK_MB_PER_SECOND)));
  }

  /** Stops the standby's replay until `resumeReplay`, and writes `lagMB` more. Agents would notice a pause through SQL. */
  async holdReplay(primary: InstalledNode, standby: InstalledNode, lagMB: number): Promise<void> {
    await standby.run(`kill -STOP ${await startupPid(standby)}`);
    await writeWal(primary, lagMB);
  }

  /** Resolves when the standby has replayed what it had received, with the milliseconds that this took. */
  async resumeReplay(standby: InstalledNode): Promise<number> {
    const script = `SELECT clock_timestamp() AS began \\gset
      COPY (SELECT WHERE false) TO PROGRAM 'kill -CONT ${await startupPid(standby)}';
      DO $$ DECLARE goal pg_lsn := pg_last_wal_receive_lsn(); BEGIN
        WHILE pg_is_in_recovery() AND pg_last_wal_replay_lsn() < goal LOOP PERFORM pg_sleep(0.01); END LOOP;
      END $$;
      SELECT extract(epoch FROM clock_timestamp() - :'began') * 1000`;
    return Number(await standby.sql(script, 'postgres'));
  }

  async walSinceCheckpointMB(primary: InstalledNode): Promise<number> {
    return Number(await primary.sql('SELECT pg_current_wal_lsn() - redo_lsn FROM pg_control_checkpoint()')) / MB;
  }

  /** WAL that the standby has received and not replayed. */
  async backlogMB(standby: InstalledNode): Promise<number> {
    return Number(await standby.sql('SELECT greatest(0, pg_last_wal_receive_lsn() - pg_last_wal_replay_lsn())')) / MB;
  }

  async streamingFrom(primary: InstalledNode): Promise<readonly InstalledNode[]> {
    const query =
      "SELECT application_name FROM pg_stat_replication WHERE state = 'streaming' AND replay_lsn IS NOT NULL";
    const names = new Set((await primary.sql(query)).split('\n'));
    return this.lab.cluster.nodes.filter(({ name }) => names.has(name));
  }
}

async function alterSystem(nodes: readonly InstalledNode[], change: string): Promise<void> {
  await Promise.all(nodes.map((node) => node.sql(`ALTER SYSTEM ${change}; SELECT pg_reload_conf()`)));
}

function startupPid(standby: InstalledNode): Promise<string> {
  return standby.run("pgrep -f '^postgres: .*startup'");
}

async function writeWal(primary: InstalledNode, walMB: number): Promise<void> {
  for (let left = walMB; left > 0; left -= BATCH_MB)
    await primary.sql(`CALL write_wal(${Math.min(left, BATCH_MB) * MB})`);
}

async function replayed(primary: InstalledNode, standbys: readonly InstalledNode[]): Promise<void> {
  const query = `SELECT pg_last_wal_replay_lsn() >= '${await primary.sql('SELECT pg_current_wal_flush_lsn()')}'`;
  for (const node of standbys)
    await until(`${node.name} has replayed the WAL`, async () => (await node.sql(query)) === 't', RECOVERY_MS);
}
