import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Job, JobFacts } from '../../../core/model/job.ts';
import type { LogicalSlotCopy } from '../../../core/model/logical-slot.ts';
import { literal } from '../../../core/model/sql-quote.ts';
import { POSTGRES_ERRORS } from '../../../errors/postgres.ts';
import type { Deadline } from '../../../system/deadline.ts';
import { JobFailure } from '../../access/base/job-failure.ts';
import { requiredControl } from '../context/required-control.ts';
import { putSlotFile, type SlotState, snapshotPath } from './slot-files.ts';
import { type SqlConnection, withConnection } from '../../access/sql/sql-connection.ts';
import { localPlace } from '../../access/sql/sql-places.ts';
import { assertNotCancelled, type JobContext } from '../context/job-context.ts';
import { rewindPlace } from '../context/rewind-login.ts';
import { startStandby } from '../server/start.ts';
import { stop } from '../server/stop.ts';

type CopySlots = Extract<Job, { kind: 'copySlots' }>;

interface Copy {
  readonly state?: SlotState;
  readonly flaw?: string;
}

interface Copies {
  readonly states: readonly SlotState[];
  /** Why the other slots were not copied, or are not usable yet. */
  readonly flaws: readonly string[];
}

/**
 * Copies the leader's logical slots into this standby's directory, which takes a restart. If one slot cannot be copied,
 * the job fails after copying the others.
 */
export async function copySlots(context: JobContext, job: CopySlots): Promise<JobFacts> {
  context.progress(`reading the logical slots ${namesOf(job.slots)} from ${job.from.member}`);
  const { states, flaws } = await readCopies(context, job, await roomForSlots(context, job));
  if (states.length === 0) throw new JobFailure(POSTGRES_ERRORS.slotsNotCopied({ detail: flaws.join('; ') }));
  assertNotCancelled(context);
  await stop(context, {
    kind: 'stop',
    mode: 'fast',
    checkpointFirst: false,
    why: `to copy the logical slots ${namesOf(states)}`,
  });
  for (const state of states) await putSlotFile(context.options, state);
  const facts = await startStandby(context, { kind: 'startStandby', follow: job.follow, settings: job.settings });
  if (flaws.length > 0)
    throw new JobFailure(
      POSTGRES_ERRORS.slotsNotCopied({ detail: [`copied: ${namesOf(states)}`, ...flaws].join('; ') }),
    );
  return facts;
}

function namesOf(slots: readonly { readonly name: string }[]): string {
  return slots.map(({ name }) => name).join(', ');
}

/**
 * The number of free slots, both now and after the restart. A server with too many slots does not start, and they
 * cannot be dropped then.
 */
async function roomForSlots({ options, deadline }: JobContext, { settings }: CopySlots): Promise<number> {
  const text = "SELECT current_setting('max_replication_slots') AS most, count(*) AS used FROM pg_replication_slots";
  const [row] = await withConnection(localPlace(options), 'slots', deadline, (sql) => sql.query(text, deadline));
  const most = Number(row?.['most']);
  return Math.min(most, Number(settings.parameters['max_replication_slots'] ?? most)) - Number(row?.['used']);
}

/** Makes every check before the server is stopped. */
async function readCopies(context: JobContext, { from, slots }: CopySlots, room: number): Promise<Copies> {
  const { deadline } = context;
  const place = await rewindPlace(context, from.upstream);
  return await withConnection(place, 'slots', deadline, async (sql) => {
    await assertSource(context, from.member, sql);
    const states: SlotState[] = [];
    const flaws: string[] = [];
    let left = room;
    for (const slot of slots) {
      const { state, flaw } = slot.isThere || left > 0 ? await readCopy(context, slot, sql) : noRoomFor(slot);
      if (flaw !== undefined) flaws.push(flaw);
      if (state === undefined) continue;
      states.push(state);
      if (!slot.isThere) left -= 1;
    }
    return { states, flaws };
  });
}

function noRoomFor({ name }: LogicalSlotCopy): Copy {
  return { flaw: `there is no room for the slot ${name}; raise max_replication_slots and restart this member` };
}

async function assertSource(context: JobContext, member: string, sql: SqlConnection): Promise<void> {
  const { deadline } = context;
  const [row] = await sql.query(
    'SELECT pg_is_in_recovery() AS standby, system_identifier::text AS id FROM pg_control_system()',
    deadline,
  );
  if (row?.['standby'] !== false) throw new JobFailure(POSTGRES_ERRORS.slotSourceNotPrimary({ member }));
  const own = await requiredControl(context);
  if (row['id'] !== own.control.systemId)
    throw new JobFailure(
      POSTGRES_ERRORS.foreignUpstream({ member, theirs: String(row['id']), ours: own.control.systemId }),
    );
}

/** Skips a slot that differs from its configuration, which would be dropped and copied again forever. */
async function readCopy({ options, deadline }: JobContext, slot: LogicalSlotCopy, sql: SqlConnection): Promise<Copy> {
  const { name, database, plugin } = slot;
  const text =
    `SELECT plugin::text AS plugin, database::text AS database, ` +
    `encode(pg_read_binary_file('pg_replslot/' || slot_name || '/state'), 'base64') AS state, ` +
    `right(pg_walfile_name(restart_lsn), 16) AS segment ` +
    `FROM pg_replication_slots WHERE slot_type = 'logical' AND slot_name = ${literal(name)}`;
  const [row] = await sql.query(text, deadline);
  if (row === undefined) return { flaw: `the leader has no logical slot ${name} yet` };
  if (row['plugin'] !== plugin || row['database'] !== database) {
    const found = `${String(row['plugin'])} in ${String(row['database'])}`;
    return {
      flaw: `the leader's slot ${name} is for ${found}, but is configured for ${plugin} in ${database}`,
    };
  }
  const bytes = Buffer.from(textOf(row['state']), 'base64');
  const state = { name, bytes, snapshot: await readSnapshot(sql, bytes, deadline) };
  if (await hasWal(options.dataDir, textOf(row['segment']))) return { state };
  const flaw = `the slot ${name} needs WAL that this member does not have; it will be copied again once its consumer has advanced it on the leader`;
  // Without any copy, a promotion would re-create the slot, and its consumer would silently miss changes.
  return slot.isThere ? { flaw } : { state, flaw };
}

async function readSnapshot(sql: SqlConnection, state: Buffer, deadline: Deadline): Promise<Buffer | undefined> {
  const path = literal(snapshotPath(state));
  const text = `SELECT encode(pg_read_binary_file(${path}), 'base64') AS file FROM pg_stat_file(${path}, true) WHERE size IS NOT NULL`;
  const file = await sql.value(text, 'file', deadline);
  return file === undefined ? undefined : Buffer.from(file, 'base64');
}

/**
 * A slot decodes from the start of its oldest transaction. A standby that was cloned after that cannot use a copy yet.
 */
async function hasWal(dataDir: string, segment: string): Promise<boolean> {
  const files = await readdir(join(dataDir, 'pg_wal'));
  return segment !== '' && files.some((file) => file.length === 24 && file.endsWith(segment));
}

function textOf(value: unknown): string {
  return typeof value === 'string' ? value : '';
}
