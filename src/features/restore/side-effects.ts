// What restored data does to other servers: its subscriptions, its subscribers and its scheduled jobs.
import { join } from 'node:path';
import { confLine, withoutSettings } from '../../postgres/access/conf/postgresql-conf.ts';
import { replaceIfChanged } from '../../system/write-file.ts';
import { librariesFor, SCHEDULERS, schedulersAmong } from '../copies/server-settings.ts';
import { type Instance, readAsPostgres } from '../copies/instance.ts';
import type { Replication } from './status.ts';

export const REPLICATION = `SELECT
  ARRAY(SELECT format('%I in database %I (slot %s)', subname, datname, coalesce(subslotname, 'NONE'))
    FROM pg_subscription JOIN pg_database d ON d.oid = subdbid ORDER BY 1) AS subscriptions,
  ARRAY(SELECT format('%s in database %I', slot_name, database)
    FROM pg_replication_slots WHERE slot_type = 'logical' AND NOT temporary ORDER BY 1) AS logical_slots`;

/**
 * The effect of DISABLE and SET (slot_name = NONE) on every subscription. ALTER SUBSCRIPTION would need a connection to each database,
 * which may be refused, and would fire its event triggers.
 */
export const DETACH_SUBSCRIPTIONS = 'UPDATE pg_subscription SET subenabled = false, subslotname = NULL';

const SQL_MS = 2_000;

export function replicationFrom(row: Readonly<Record<string, unknown>> = {}): Replication {
  const list = (name: string): readonly string[] => (Array.isArray(row[name]) ? row[name].map(String) : []);
  return { subscriptions: list('subscriptions'), logical_slots: list('logical_slots') };
}

export async function liveReplication({ member }: Instance): Promise<Replication> {
  const [row] = await member.sql({ timeoutMs: SQL_MS }, (query) => query(REPLICATION));
  return replicationFrom(row);
}

/** postgresql.auto.conf overrides every other file, and reaches the replicas when they are rewound or cloned. */
export async function turnOffSchedulers(local: Instance, dir: string, schedulers: readonly string[]): Promise<void> {
  const settings = new Map([...SCHEDULERS].filter(([name]) => schedulers.includes(name)).map(([, off]) => off));
  if (settings.size === 0) return;
  const path = join(dir, 'postgresql.auto.conf');
  const others = withoutSettings((await readAsPostgres(local, path)) ?? '', (name) => settings.has(name));
  const lines = [others.trimEnd(), ...[...settings].map(([name, off]) => confLine(name, off)), ''];
  await replaceIfChanged({ path, mode: 0o600, owner: local.member.runAs }, undefined, lines.join('\n'));
}

export async function schedulersOf(local: Instance, dir: string): Promise<readonly string[]> {
  return schedulersAmong((await librariesFor(local, dir)).all);
}

/** For a copy that runs beside its original. `replication` is undefined if the original cannot be asked. */
export function separationNotes(
  replication: Replication | undefined,
  schedulers: readonly string[],
): readonly string[] {
  const names = replication?.subscriptions.join(', ') ?? 'all that the backup has';
  const subscriptions = `These subscriptions are disabled with slot_name = NONE, so that they take no rows from the original: ${names}.`;
  return [
    ...(names === '' ? [] : [subscriptions]),
    ...schedulers.map(
      (name) =>
        `${name} runs no jobs until you run "ALTER SYSTEM RESET ${SCHEDULERS.get(name)?.[0]}" on every member and restart it.`,
    ),
  ];
}

/** For data that takes the place of the original. */
export function replacementNotes(replication: Replication | undefined): readonly string[] {
  const subscriptions = replication?.subscriptions.join(', ') ?? 'any that the cluster has';
  const slots = replication?.logical_slots.join(', ') ?? 'any that the cluster has';
  return [
    subscriptions !== '' &&
      `Publishers do not send again what they delivered after the target. Copy the tables of these subscriptions again: ${subscriptions}.`,
    slots !== '' &&
      `Subscribers keep the discarded changes, and miss those that they have not read. Resynchronize the consumers of these logical slots: ${slots}.`,
  ].filter((note) => note !== false);
}
