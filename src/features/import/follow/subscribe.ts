// Creates and removes the publication, the slot and the subscription.
import { literal } from '../../../core/model/sql-quote.ts';
import { IMPORT_ERRORS } from '../../../errors/features/import.ts';
import { conninfo } from '../../../postgres/access/sql/conninfo.ts';
import { atMost, poll, within } from '../../../system/deadline.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { Query } from '../../feature.ts';
import { selectRow } from '../../query.ts';
import { type Copied, copyDatabase } from '../copy/first-copy.ts';
import type { Copy } from '../copy/tables.ts';
import { type ImportRecord, saveRecord } from '../record.ts';
import { atSource } from '../source/session.ts';
import { sourcePlace } from '../source/url.ts';
import { asOwner } from '../staging/staging.ts';
import { asSuperuser, conninfoOf, type Primary } from '../target.ts';
import { currentStream } from './continuity.ts';
import { blockingKeys, suspendKeys } from './foreign-keys.ts';
import { WRITE_WAL, writeMarker } from './marker.ts';
import { publishedTables } from './publication.ts';

const OPEN_TRANSACTIONS_MS = 600_000;
const RELEASE_MS = 30_000;
const WORKER_START_MS = 30_000;
const TRIAL_COMMITS = 100;

/** The slot is temporary until the copy is complete, so a copy that is interrupted in any way retains no WAL at the source. */
export function copyAndSubscribe(copy: Copy, record: ImportRecord): Promise<Copied> {
  const { name } = record;
  const { clock } = copy.deadline;
  const published = copy.survey.tables.flatMap((table) => (table.unpublished === null ? `ONLY ${table.name}` : []));
  const work = async (sender: Query): Promise<Copied> => {
    // This shows now, and not at the finish, whether the user may write a marker.
    await writeMarker(sender);
    await sender(`CREATE PUBLICATION ${name} ${published.length === 0 ? '' : `FOR TABLE ${published.join(', ')}`}`);
    const startMs = clock.bootMs();
    const firstXid = await nextXid(sender);
    copy.progress({ phase: 'creating the slot', waiting_for: "the source's open transactions" });
    await sender(`SET lock_timeout = ${OPEN_TRANSACTIONS_MS}`);
    const creating = sender(`CREATE_REPLICATION_SLOT ${name}_copy TEMPORARY LOGICAL pgoutput EXPORT_SNAPSHOT`);
    const [slot] = (await within(creating, atMost(copy.deadline, OPEN_TRANSACTIONS_MS))) ?? [];
    if (slot === undefined)
      throw new Error('a transaction at the source has stayed open for ten minutes, so no slot could be created');
    // Any statement releases the snapshot. This one also shows now, and not after hours, whether the provider allows copying a slot.
    const trial = `select pg_drop_replication_slot(slot_name) from pg_copy_logical_replication_slot('${name}_copy', '${name}', true)`;
    const { compared, notes, unfinished } = await copyDatabase(copy, {
      id: String(slot['snapshot_name']),
      release: () => sender(trial),
    });
    const sourceRate = (1000 * ((await nextXid(sender)) - firstXid)) / (clock.bootMs() - startMs);
    const tables = await atSource(copy, copy.request, (source) => publishedTables(source, name));
    const keys = await blockingKeys(
      copy,
      tables.map(({ key }) => key),
    );
    await suspendKeys(
      copy,
      keys.filter(({ isLarge }) => !isLarge),
    );
    const rates = ratesNote(sourceRate, await commitRate(copy));
    await sender(`select pg_copy_logical_replication_slot('${name}_copy', '${name}', false)`);
    await asSuperuser(copy, (query) => subscribe(query, record), name);
    const comparedOn = await asSuperuser(copy, (query) =>
      poll(() => currentStream(query, name), 20, atMost(copy.deadline, WORKER_START_MS)),
    );
    await saveRecord(copy, { ...record, phase: 'following', comparedOn, unfinished });
    return { compared, unfinished, notes: [...notes, rates] };
  };
  return atSource(copy, copy.request, work, 'database');
}

/** With synchronous_commit, the source discards no change that our synchronous standby lacks. */
async function subscribe(query: Query, { name, request }: ImportRecord): Promise<void> {
  const place = sourcePlace(request);
  const sslcertmode = place.login.options?.['sslcert'] === undefined ? 'disable' : undefined;
  const connection = `${conninfoOf(place)} ${conninfo({ password: place.login.password?.reveal(), sslcertmode })}`;
  await query(`CREATE SUBSCRIPTION ${name} CONNECTION ${literal(connection)} PUBLICATION ${name}
    WITH (create_slot = false, copy_data = false, enabled = false, streaming = off, synchronous_commit = 'on', password_required = false)`);
  await query(`ALTER SUBSCRIPTION ${name} OWNER TO ${name}; ALTER SUBSCRIPTION ${name} ENABLE`);
}

async function nextXid(source: Query): Promise<number> {
  return (await selectRow<{ xid: number }>(source, 'select txid_snapshot_xmax(txid_current_snapshot()) as xid')).xid;
}

/** Measures the synchronous commits per second of one session, which is how a subscription applies. */
function commitRate(copy: Copy): Promise<number> {
  const { clock } = copy.deadline;
  return asOwner(copy, copy.loader, async (here) => {
    // The first commit waits until the standby has the copy.
    await here(`SET synchronous_commit = on; select ${WRITE_WAL}`);
    const startMs = clock.bootMs();
    await here(`DO $$BEGIN FOR i IN 1..${TRIAL_COMMITS} LOOP PERFORM ${WRITE_WAL}; COMMIT; END LOOP; END$$`);
    return (1000 * TRIAL_COMMITS) / Math.max(1, clock.bootMs() - startMs);
  });
}

function ratesNote(source: number, here: number): string {
  const risk = source > here / 2 ? ' The import may catch up only while the source is less busy.' : '';
  return `The source's server wrote ${Math.round(source)} transactions a second during the copy. This cluster can apply at most about ${Math.round(here)}.${risk}`;
}

/** Whether this cluster is a restored copy. The slot then belongs to the original, and the source must be left alone. */
export async function isDetached(query: Query, { name, phase }: ImportRecord): Promise<boolean> {
  if (phase !== 'following' && phase !== 'finishing') return false;
  return (await query('select from pg_subscription where subname = $1 and subslotname is null', [name])).length > 0;
}

/** Waits until the slot has no reader. That is not ended, because it may be the cluster that this one was restored from. */
export async function awaitIdleSlot({ deadline }: Primary, source: Query, name: string): Promise<void> {
  const active = 'select from pg_replication_slots where slot_name = $1 and active';
  const isIdle = await poll(
    async () => (await source(active, [name])).length === 0 || undefined,
    20,
    atMost(deadline, RELEASE_MS),
  );
  if (isIdle === undefined) throw new Refusal(IMPORT_ERRORS.slotInUse({ slot: name }));
}

/** The statements that remove all that the import has created at the source. Each can be repeated. Only a record of version 1 has a marker table. */
export function removalSql(name: string): readonly string[] {
  return [
    `SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = '${name}'`,
    `DROP PUBLICATION IF EXISTS ${name}`,
    `DROP TABLE IF EXISTS ${name}.marker`,
    `DROP SCHEMA IF EXISTS ${name}`,
  ];
}
