// Finds out whether a primary's commits wait for a standby by the name that the standby had before any agent managed it.
import type { Upstream } from '../../../core/model/local-postgres.ts';
import type { Deadline } from '../../../system/deadline.ts';
import { runProgram } from '../../../system/run-program.ts';
import { confPathOf, type PostgresOptions, programIn } from '../../access/base/options.ts';
import { conninfoPairs, upstreamFromConninfo } from '../../access/sql/conninfo.ts';
import { withConnection } from '../../access/sql/sql-connection.ts';
import { localPlace, replicationPlace } from '../../access/sql/sql-places.ts';

interface FormerConnection {
  readonly name: string;
  readonly upstream: Upstream;
}

/** PostgreSQL has filled in the defaults here, and has resolved a URI or a service. */
const RECEIVER = 'SELECT conninfo, sender_host, sender_port FROM pg_stat_wal_receiver WHERE sender_host IS NOT NULL';

/** How the standby connects to its upstream: as its WAL receiver reports, or else as its files say. Undefined if it has no upstream. */
export async function formerConnection(
  options: PostgresOptions,
  isRunning: boolean,
  deadline: Deadline,
): Promise<FormerConnection | undefined> {
  const ask = () => withConnection(localPlace(options), 'inspection', deadline, (sql) => sql.query(RECEIVER, deadline));
  // A standby that accepts no sessions is judged by its files.
  const [receiver] = isRunning ? await ask().catch(() => []) : [];
  const conninfo = receiver ? String(receiver['conninfo']) : await setting(options, 'primary_conninfo', deadline);
  const upstream = receiver
    ? { host: String(receiver['sender_host']), port: Number(receiver['sender_port']) }
    : upstreamFromConninfo(conninfo);
  if (upstream === undefined) return undefined;
  // The view does not quote its values, so a name ends where the next keyword begins.
  const nameIn = (key: string): string | undefined =>
    receiver ? new RegExp(`(?:^| )${key}=(.*?)(?= \\w+=|$)`).exec(conninfo)?.[1] : conninfoPairs(conninfo).get(key);
  const name =
    nameIn('application_name') ||
    nameIn('fallback_application_name') ||
    (await setting(options, 'cluster_name', deadline));
  return { name: name || 'walreceiver', upstream };
}

async function setting(options: PostgresOptions, name: string, deadline: Deadline): Promise<string> {
  const { binDir, dataDir, runAs } = options;
  const program = binDir === undefined ? 'postgres' : programIn(binDir, 'postgres', options);
  const args = ['-C', name, '-D', dataDir, `--config-file=${confPathOf(options)}`];
  const result = await runProgram({ program, args, runAs, deadline });
  if (result.kind === 'exited' && result.code === 0) return result.stdout.trimEnd();
  throw new Error(`postgres -C ${name} failed`);
}

/** The upstream's `synchronous_standby_names`. It is empty for a standby, on which it has no effect. */
export function awaitedNames(options: PostgresOptions, upstream: Upstream, deadline: Deadline): Promise<string> {
  const name = 'synchronous_standby_names';
  return withConnection(replicationPlace(options, upstream), 'inspection', deadline, async (sql) =>
    (await sql.isStandby(deadline)) ? '' : ((await sql.value(`SHOW ${name}`, name, deadline)) ?? ''),
  );
}
