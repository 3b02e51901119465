import {
  OperationConflict,
  type OperationRequest,
  type StartedOperation,
  type Work,
} from '../../client/record/operation.ts';
import { namesText } from '../../core/basics/first-few.ts';
import { reasonOf } from '../../core/basics/thrown.ts';
import { type OperationRecord, operationText } from '../../core/operations/record.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import type { Problem } from '../../errors/problem.ts';
import { DUMP_ERRORS } from '../../errors/features/dump.ts';
import { OPERATION_ERRORS } from '../../errors/operations.ts';
import { Refusal } from '../../system/refusal.ts';
import { QUEUE_MS } from '../copies/instance.ts';
import type { Feature, FeatureMetric } from '../feature.ts';
import { LAST_DUMP_KEY, type LastDump, lastDumpIn } from '../health/facts/last-dump.ts';
import { metric } from '../metrics.ts';
import { accepted, ok, refused } from '../reply.ts';
import { TABLES_API } from '../restore/api.ts';
import { targetText } from '../restore/request.ts';
import { TABLES_REQUEST } from '../restore/tables.ts';
import { routesOf } from '../route.ts';
import { isScheduleDeferred, nextRun, runIfDue } from '../schedule.ts';
import { DUMP_API } from './api.ts';
import { createDump } from './create.ts';
import { directoryOf, listDumps } from './directory.ts';
import { planTables } from './earlier/plan.ts';
import { removeLeftovers, restoreTables } from './earlier/restore-tables.ts';
import { DUMP_REQUEST, RESTORE_REQUEST } from './request.ts';
import { restoreDump } from './restore.ts';
import type { Dump, DumpStatus } from './status.ts';
import type { Context, Task } from './tools.ts';

const CHECK_MS = 1_000;
/** Hours of work are lost if it stops, so it outlasts a loss of etcd for 14 s. */
const RECORD_TTL_MS = 17_000;

const route = routesOf<Context>(({ detail }) => refused(409, DUMP_ERRORS.usage({ reason: detail })));

export const dumpFeature: Feature<'dump', Context> = {
  name: 'dump',
  routes: [
    route({
      ...DUMP_API.status,
      doc: 'The outcome of the last dump, and the time of the next one.',
      handle: (_, context) => ok(statusOf(context)),
    }),
    route({
      ...DUMP_API.list,
      doc: 'The dumps that this member can read.',
      handle: async (_, context) => ok(await listDumps(context)),
    }),
    route({
      ...DUMP_API.create,
      doc: 'Dump the primary, or only the `databases` in the body. Returns a task.',
      body: DUMP_REQUEST,
      handle: async ({ body, caller }, context) =>
        accepted((await startDump(context, body.databases, caller)).record()),
    }),
    route({
      ...DUMP_API.restore,
      doc: 'Restore `database` or `table` from `dump` or `file`, under the name `as`. `mask.sql` runs in the copy before it admits anyone. Returns a task.',
      body: RESTORE_REQUEST,
      async handle({ body: request, caller }, context) {
        const detail = `from ${request.dump ?? request.file}`;
        const started = await start(context, { kind: 'dump restore', requestedBy: caller, detail }, (running) =>
          restoreDump(context, request, running),
        );
        return accepted(started.record());
      },
    }),
    route({
      ...TABLES_API.plan,
      doc: 'Plan a restore of `tables` in `database` without changing anything. `source` has the target, as for /kornak/restore/plan.',
      body: TABLES_REQUEST,
      async handle({ body }, context) {
        await context.operations.check({ kind: 'table restore' }).catch((error: unknown) => {
          if (!(error instanceof OperationConflict) || !isExpiry(error.blocker)) throw error;
        });
        return ok(await planTables(context, body));
      },
    }),
    route({
      ...TABLES_API.start,
      doc: 'Restore tables from a backup while the cluster keeps running, with the same body as for a plan. Returns a task.',
      body: TABLES_REQUEST,
      async handle({ body, caller }, context) {
        const detail = `${namesText(body.tables.map(({ name }) => name))} to ${targetText(body.source.target)}`;
        const started = await context.operations.start(
          { kind: 'table restore', requestedBy: caller, detail, waitMs: QUEUE_MS, waitsFor: isExpiry },
          (task) => restoreTables(context, body, task),
        );
        return accepted(started.record());
      },
    }),
  ],
  metrics: metricsOf,
  start(context) {
    void removeLeftovers(context);
    context.repeat(CHECK_MS, async () => {
      if (isScheduleDeferred(context)) return;
      const { path, cron, timeZone } = context.settings();
      await runIfDue(context, 'dump', { cron: path === undefined ? undefined : cron, timeZone }, (isLast) =>
        dumpAndWait(context, isLast),
      );
    });
    return context;
  },
};

function isExpiry({ kind }: OperationRecord): boolean {
  return kind === 'expire';
}

/** Others may start once its record has expired, and would delete its unfinished work. So it stops if it loses etcd. */
async function start(context: Context, request: OperationRequest, work: Work): Promise<StartedOperation> {
  try {
    return await context.operations.start({ ...request, withoutEtcd: 'stop', ttlMs: RECORD_TTL_MS }, work);
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    const problem = startProblem(request.kind, error);
    if (request.kind === 'dump') context.publish({ kind: 'dump.failed', text: problem.message, problem });
    throw new Refusal(problem);
  }
}

function startProblem(kind: string, error: Refusal): Problem {
  if (!(error instanceof OperationConflict) || error.blocker.kind !== kind) return error.problem;
  return DUMP_ERRORS.busy({ activity: kind === 'dump' ? 'creation' : 'restore', other: operationText(error.blocker) });
}

function startDump(
  context: Context,
  databases: readonly string[],
  requestedBy: string | undefined,
): Promise<StartedOperation> {
  directoryOf(context);
  return start(context, { kind: 'dump', requestedBy }, (task) => dumpAndReport(context, databases, task));
}

async function recordLast({ keys }: Context, change: Partial<LastDump>): Promise<void> {
  await keys.update(LAST_DUMP_KEY, (last) => ({ ...last, ...change, version: 1 })).catch(() => undefined);
}

async function dumpAndWait(context: Context, isLastAttempt: boolean): Promise<boolean> {
  // An attempt that is killed records nothing, and nobody would follow this one.
  if (isLastAttempt && lastDumpIn(context.keys).problem === null) {
    const detail = 'the earlier attempts did not finish';
    await recordLast(context, { problem: DUMP_ERRORS.dumpFailed({ what: 'the cluster', detail }) });
  }
  const started = await startDump(context, [], 'the dump scheduler').catch(async (error: unknown) => {
    // A dump that is running records its own outcome.
    if (error instanceof Refusal && error.problem.code !== DUMP_ERRORS.busy.code)
      await recordLast(context, { problem: error.problem });
    throw error;
  });
  await Promise.allSettled([started.result]);
  // An operator who cancels a dump does not want it to be repeated.
  return ['succeeded', 'cancelled'].includes(started.record().state);
}

/** A dump of chosen databases does not count as the cluster's last dump. */
async function dumpAndReport(context: Context, databases: readonly string[], task: Task): Promise<Dump> {
  const record = async (change: Partial<LastDump>): Promise<void> => {
    if (databases.length === 0) await recordLast(context, change);
  };
  try {
    const dump = await createDump(context, databases, task);
    await record({ last_success_at: dump.finished_at, problem: null });
    const names = dump.databases.map(({ name }) => name).join(', ');
    context.publish({ kind: 'dump.finished', text: `dump ${dump.id} of ${names} is complete` });
    return dump;
  } catch (error) {
    const cause: unknown = task.signal.aborted ? task.signal.reason : error;
    const problem =
      cause instanceof KornakError
        ? cause.problem
        : DUMP_ERRORS.dumpFailed({ what: 'the cluster', detail: reasonOf(cause) });
    // A cancellation and the end of the feature host are no failures, but the loss of etcd is.
    if (problem.code !== OPERATION_ERRORS.recordLost.code) task.signal.throwIfAborted();
    await record({ problem });
    context.publish({ kind: 'dump.failed', text: problem.message, problem });
    throw new KornakError(problem);
  }
}

function statusOf(context: Context): DumpStatus {
  const settings = context.settings();
  const configured = settings.path !== undefined;
  return {
    configured,
    ...lastDumpIn(context.keys),
    next_run: (configured ? nextRun(settings, new Date())?.toISOString() : undefined) ?? null,
  };
}

function metricsOf(context: Context): readonly FeatureMetric[] {
  const { configured, last_success_at: at, problem } = statusOf(context);
  if (!configured) return [];
  return [
    metric('kornak_dump_last_success_timestamp_seconds', at === null ? [] : [{ value: Date.parse(at) / 1000 }]),
    metric('kornak_dump_failing', [{ value: Number(problem !== null) }]),
  ];
}
