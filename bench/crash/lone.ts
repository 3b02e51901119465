// A primary without standbys, restarted by Kornak or by a shell loop. The data, settings, disk and clients are the same.
import type { InstalledNode } from '../../lab/installed/node.ts';
import type { LargeCluster } from '../../lab/large/large-cluster.ts';
import { startLoad } from '../../lab/large/load.ts';
import { until } from '../../src/local/wait.ts';
import { shellCommand } from '../../src/system/shell-quote.ts';
import { type CrashRun, observeCrash, type Trial } from './once.ts';

/** The server refuses to start until the processes of the previous one have exited. */
const RESTART_LOOP = `cd /var/lib/postgresql/*/shop; rm -f standby.signal
while :; do
  setpriv --reuid=postgres --regid=postgres --init-groups /usr/lib/postgresql/$(cat PG_VERSION)/bin/postgres -D "$PWD"
  sleep 0.02
done`;

/** Stops the standbys for good, and returns the primary. */
export async function removeStandbys(large: LargeCluster): Promise<InstalledNode> {
  const { cluster } = large.lab;
  await large.prepare(0);
  const primary = await cluster.primary();
  // Their slots would keep the WAL of all runs.
  await primary.run('kornakctl edit-config --force --set member_slots_ttl=0');
  await Promise.all(cluster.nodes.filter((node) => node !== primary).map((node) => node.stop('kornak')));
  const isAlone = "SELECT count(*) = 0 AND current_setting('synchronous_standby_names') = '' FROM pg_replication_slots";
  await until('the primary is alone', async () => (await primary.sql(isAlone)) === 't', 60_000);
  return primary;
}

export async function removeAgent(primary: InstalledNode): Promise<void> {
  await primary.stop('kornak');
  const loop = shellCommand(...primary.host.group.prefix, 'bash', '--norc', '-c', RESTART_LOOP);
  await primary.run(`setsid --fork ${loop} </dev/null >>/var/log/postgres-alone.log 2>&1`);
  await until('PostgreSQL runs without the agent', () => primary.sql('SELECT 1'));
}

/** The clients connect directly, because HAProxy needs an agent. */
export async function crashLonePrimary(large: LargeCluster, primary: InstalledNode, trial: Trial): Promise<CrashRun> {
  await large.prepareServers(primary, [], trial.sizeMB);
  const load = await startLoad(large.lab, ['--host', `${primary.address}:5432`]);
  return observeCrash(large, { primary, load }, trial);
}
