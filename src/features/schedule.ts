// Cron schedules that follow the leader. Their state is in etcd, so a new leader catches up on a run that the old one missed.
import { Cron } from 'croner';
import type { JsonRecord } from '../core/basics/json-record.ts';
import { updatingNode } from '../core/operations/host-update.ts';
import type { FeatureContext } from './feature.ts';

export interface Schedule {
  /** Undefined if the schedule is off. */
  readonly cron: string | undefined;
  readonly timeZone: string;
}

type ScheduleRecord = {
  readonly version: 1;
  readonly schedule: string;
  /** Every run up to this time is finished or abandoned. */
  readonly handled_until: string;
  /** How often the next run has been started. */
  readonly attempts: number;
  readonly retry_at?: string;
};

/** The record to store, and whether to run once it is stored. */
export interface ScheduleStep {
  readonly record: ScheduleRecord | undefined;
  readonly isDue: boolean;
}

const ATTEMPTS = 3;
const RETRY_MS = 60_000;

/** Schedulers ask every few seconds, and croner builds several time zone formatters for each answer. */
const nextRuns = new Map<string, Date | undefined>();
const NEXT_RUNS_MAX = 64;

export function nextRun({ cron, timeZone }: Schedule, after: Date): Date | undefined {
  if (cron === undefined) return undefined;
  const key = `${cron} ${timeZone} ${after.getTime()}`;
  if (nextRuns.size > NEXT_RUNS_MAX) nextRuns.clear();
  if (!nextRuns.has(key)) nextRuns.set(key, new Cron(cron, { timezone: timeZone }).nextRun(after) ?? undefined);
  return nextRuns.get(key);
}

function handledRecord({ cron, timeZone }: Schedule, now: Date): ScheduleRecord {
  return { version: 1, schedule: `${cron} ${timeZone}`, handled_until: now.toISOString(), attempts: 0 };
}

/** Undefined if there is nothing to do. Any number of missed runs count as one, and a changed schedule starts from now. */
export function scheduleStep(schedule: Schedule, stored: JsonRecord | undefined, now: Date): ScheduleStep | undefined {
  if (schedule.cron === undefined) return stored && { record: undefined, isDue: false };
  const fresh = handledRecord(schedule, now);
  const record = stored as ScheduleRecord | undefined;
  const handledUntil = new Date(record?.handled_until ?? Number.NaN);
  // A time far ahead was written by a member with a wrong clock.
  const isPlausible = handledUntil.getTime() <= now.getTime() + 60 * RETRY_MS;
  if (record?.schedule !== fresh.schedule || !isPlausible) return { record: fresh, isDue: false };
  const dueAt = record.retry_at === undefined ? nextRun(schedule, handledUntil) : new Date(record.retry_at);
  if (dueAt === undefined || dueAt > now) return undefined;
  if (record.attempts >= ATTEMPTS) return { record: fresh, isDue: false };
  const attempts = record.attempts + 1;
  const retryAt = new Date(now.getTime() + RETRY_MS * attempts ** 2);
  return { record: { ...record, attempts, retry_at: retryAt.toISOString() }, isDue: true };
}

function isLastAttempt({ record }: ScheduleStep): boolean {
  return record?.attempts === ATTEMPTS;
}

/** Whether scheduled backups and dumps wait. A drill refuses them, and a node's update would break them. Both can outlast all attempts. */
export function isScheduleDeferred({ operations }: Pick<FeatureContext, 'operations'>): boolean {
  const records = operations.list();
  const isInDrill = records.some(({ kind, state }) => kind === 'fire drill' && state === 'running');
  return isInDrill || updatingNode(records, Date.now()) !== undefined;
}

/**
 * Calls `run` if this member is the primary and the schedule is due, and waits for it. Call it from `context.repeat`. If `run` returns
 * false, throws, or is interrupted by a failover, it is tried again after some minutes, three times in all.
 */
export async function runIfDue(
  context: Pick<FeatureContext, 'member' | 'cluster' | 'keys' | 'clock'>,
  name: string,
  schedule: Schedule,
  run: (isLast: boolean) => Promise<boolean>,
): Promise<void> {
  const { keys, clock } = context;
  if (context.member?.status()?.isPrimary !== true || !context.cluster().isCurrent) return;
  const key = `schedules/${name}`;
  const stored = keys.get(key);
  const step = scheduleStep(schedule, stored?.value, new Date(clock.wallAt()));
  if (step === undefined || !(await keys.write(key, step.record, stored?.revision ?? 0)) || !step.isDue) return;
  if (await run(isLastAttempt(step))) await keys.update(key, () => handledRecord(schedule, new Date(clock.wallAt())));
}
