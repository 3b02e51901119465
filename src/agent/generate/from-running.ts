// Generates a configuration for taking over a running local PostgreSQL without changing it.
import { readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline/promises';
import { isTableSyncSlot } from '../../core/model/logical-slot.ts';
import { Redacted } from '../../core/model/redacted.ts';
import { controlledParameter } from '../../core/settings/controlled-parameters.ts';
import type { SettingMap } from '../../core/settings/read-settings.ts';
import { AGENT_ERRORS } from '../../errors/agent.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import type { Clock } from '../../ports/clock.ts';
import { deadlineIn } from '../../system/deadline.ts';
import { withHint } from '../../postgres/access/base/problems.ts';
import { pidFrom } from '../../postgres/access/processes/find-postmaster.ts';
import { executable } from '../../system/process-table.ts';
import { exists } from '../../system/write-file.ts';
import { type SqlPlace, withConnection } from '../../postgres/access/sql/sql-connection.ts';
import { placeFromDsn } from './place-from-dsn.ts';
import { UNKNOWN } from './sample.ts';
import { synchronousSettings } from './synchronous-settings.ts';

const ANSWER_MS = 10_000;
/** Session settings hide the values from the files, so those are read from pg_file_settings. */
const QUERY = `SELECT s.name, CASE WHEN s.source IN ('client', 'session') THEN f.setting ELSE current_setting(s.name) END AS value,
    s.source IN ('configuration file', 'command line', 'environment variable') OR f.setting IS NOT NULL AS given
  FROM pg_settings s LEFT JOIN pg_file_settings f ON f.name = s.name AND f.applied AND s.source IN ('client', 'session')
  WHERE s.context <> 'internal' AND s.setting <> '(disabled)' ORDER BY s.name`;
const SLOTS_QUERY = 'SELECT slot_name AS name FROM pg_replication_slots WHERE NOT temporary ORDER BY 1';
/** pg_receivewal replays nothing, and a logical consumer connects to a database. */
const RECEIVERS_QUERY = `SELECT r.application_name AS name FROM pg_stat_replication r JOIN pg_stat_activity a USING (pid)
  WHERE r.state = 'streaming' AND (r.replay_lsn IS NULL OR a.datid IS NOT NULL)`;
const SYNC_NAMES = 'synchronous_standby_names';
/** Parameters that map to other configuration keys, or that the agent sets itself. */
const ELSEWHERE =
  /^(data_directory|config_file|cluster_name|listen_addresses|port|recovery_target.*|primary_conninfo|primary_slot_name)$/;
/** Parameters that are specific to this host or may contain secrets. */
const LOCAL = /_command$|^(hba|ident|hosts|external_pid)_file$/;

export async function fromRunning(address: string, dsn: string | undefined, clock: Clock): Promise<SettingMap> {
  const place = await withPassword(placeFromDsn(dsn ?? '', process.env));
  const { rows, slots, receivers } = await readServer(place, clock);
  const valueOf = (wanted: string): string => rows.find(({ name }) => name === wanted)?.value ?? '';
  const dataDir = valueOf('data_directory');
  const configDir = dirname(valueOf('config_file'));
  const synchronous = synchronousSettings(valueOf(SYNC_NAMES), receivers);
  if (synchronous !== undefined)
    process.stderr.write(`warning: ${withHint(AGENT_ERRORS.syncNamesReplaced({ setting: valueOf(SYNC_NAMES) }))}\n`);
  const taken = rows.filter(({ name, value, isGiven }) => {
    if (name === SYNC_NAMES && synchronous !== undefined) return false;
    const rule = controlledParameter(name);
    return rule === undefined
      ? (isGiven || /^(hba|ident|hosts)_file$/.test(name)) && !ELSEWHERE.test(name)
      : rule.read(value) !== undefined;
  });
  const parameters = (areLocal: boolean): SettingMap =>
    Object.fromEntries(
      taken.filter(({ name }) => LOCAL.test(name) === areLocal).map(({ name, value }) => [name, value]),
    );
  const { username, password, sslPassword, options } = place.login;
  return {
    ...(valueOf('cluster_name') !== '' && { scope: valueOf('cluster_name').replaceAll('/', '-') }),
    bootstrap: {
      dcs: {
        ...synchronous,
        postgresql: { parameters: parameters(false) },
        ...(slots.length > 0 && { ignore_slots: slots }),
      },
    },
    postgresql: {
      listen: `${valueOf('listen_addresses')}:${valueOf('port')}`,
      connect_address: `${address}:${valueOf('port')}`,
      ...(place.host.startsWith('/') && { use_unix_socket: true }),
      data_dir: dataDir,
      ...(configDir !== dataDir && { config_dir: configDir }),
      bin_dir: await binDirOf(dataDir),
      authentication: {
        superuser: { username, password: password?.reveal(), sslpassword: sslPassword?.reveal(), ...options },
        replication: { username: UNKNOWN, password: UNKNOWN },
      },
      parameters: parameters(true),
      pg_hba: await linesOf(valueOf('hba_file'), join(configDir, 'pg_hba.conf')),
      pg_ident: await linesOf(valueOf('ident_file'), join(configDir, 'pg_ident.conf')),
      // Unlike the other two, this file need not exist.
      pg_hosts: (await exists(valueOf('hosts_file')))
        ? await linesOf(valueOf('hosts_file'), join(configDir, 'pg_hosts.conf'))
        : undefined,
    },
  };
}

function readServer(place: SqlPlace, clock: Clock) {
  const deadline = deadlineIn(clock, ANSWER_MS);
  return withConnection(place, 'generator', deadline, async (sql) => {
    if ((await sql.value('SHOW is_superuser', 'is_superuser', deadline)) !== 'on')
      throw new KornakError(AGENT_ERRORS.notSuperuser({ user: place.login.username }));
    const rows = (await sql.query(QUERY, deadline)).map(({ name, value, given }) => ({
      name: String(name),
      value: String(value),
      isGiven: given === true,
    }));
    const slots = (await sql.query(SLOTS_QUERY, deadline)).map(({ name }) => ({ name: String(name) }));
    const receivers = (await sql.query(RECEIVERS_QUERY, deadline)).map(({ name }) => String(name));
    return { rows, receivers, slots: slots.filter(({ name }) => !isTableSyncSlot(name)) };
  });
}

/** Prompts for a missing password on a terminal, without echo. */
async function withPassword(place: SqlPlace): Promise<SqlPlace> {
  if (place.login.password !== undefined || !process.stdin.isTTY) return place;
  const reader = createInterface({ input: process.stdin, terminal: true });
  process.stderr.write(`Password for user ${place.login.username}: `);
  const typed = await reader.question('').finally(() => reader.close());
  process.stderr.write('\n');
  return typed === '' ? place : { ...place, login: { ...place.login, password: new Redacted(typed) } };
}

async function binDirOf(dataDir: string): Promise<string> {
  const program = executable(pidFrom(await readFile(join(dataDir, 'postmaster.pid'), 'utf8').catch(() => '')) ?? 0);
  if (program !== undefined) return dirname(program);
  throw new KornakError(AGENT_ERRORS.serverNotLocal({ dataDir }));
}

/** Undefined if the file is empty, or if it is in a custom location, where it stays unmanaged. */
async function linesOf(path: string, usual: string): Promise<readonly string[] | undefined> {
  if (path !== usual) return undefined;
  const lines = (await readFile(path, 'utf8'))
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => /^[^#]/.test(line));
  return lines.length === 0 ? undefined : lines;
}
