// Reads the history of a whole cluster from its members. kornakctl and the dashboard share it.
import type { Client } from '../../client/client.ts';
import { callFeature, type FeatureCall, isUnsupported } from '../../client/feature-client.ts';
import { HOUR_MS } from '../../core/basics/magnitudes.ts';
import type { Member } from '../../core/model/cluster.ts';
import { MONITOR_ERRORS } from '../../errors/features/monitor.ts';
import { isQuery } from '../../postgres/access/sql/statement-kinds.ts';
import { Refusal } from '../../system/refusal.ts';
import { HISTORY_API } from './api.ts';
import { joinedSamples } from './charts.ts';
import type { ClusterGrowth, LoadReport, NextStep, Period, Sample } from './model.ts';
import { loadReport } from './report/load-report.ts';
import { top } from './series.ts';
import { SLICE_MS, startOf, type Steps, stepsOf, TIERS } from './tiers.ts';
import { withoutUnparsedBlockers, withoutUnparsedRest } from './unparsed.ts';

export interface HistorySource extends Pick<Client, 'callApi'> {
  readonly members: readonly Member[];
  /** The members that are known to be down. */
  readonly absent?: readonly string[];
}

export interface LoadRequest extends Period {
  /** Only one member was chosen, so the leader's history is not expected. */
  readonly isOneMember: boolean;
  /** Leaves out the members that were the leader neither in the period nor in the one before. */
  readonly omitsReplicas?: boolean;
  readonly database?: string | undefined;
  /** How long a member may take to answer. */
  readonly budgetMs?: number;
}

const BUDGET_MS = 10_000;
const NEXT_STEP_MS = 5_000;

export async function clusterLoad(source: HistorySource, request: LoadRequest): Promise<LoadReport> {
  const steps = keptSteps(request);
  const params = { ...steps, database: request.database };
  const { answers, notes } = await askAll(source, { ...HISTORY_API.load, params }, request.budgetMs);
  const loads = answers
    .map(({ name, body }) => ({
      ...body,
      name,
      usage: withoutUnparsedBlockers(body.usage),
      texts: Object.fromEntries(Object.entries(body.texts).map(([key, text]) => [key, withoutUnparsedRest(text)])),
    }))
    .filter(
      (load) => request.omitsReplicas !== true || [...load.points, ...load.sampled_before].some((it) => it.is_leader),
    );
  const report = loadReport(loads, steps, Date.now(), request.isOneMember);
  return { ...report, notes: [...notes, ...report.notes] };
}

/** Adds the EXPLAIN for the first finding that calls for one. The report stands without it. */
export async function withNextStep(source: HistorySource, report: LoadReport): Promise<LoadReport> {
  const key = report.findings.find((finding) => finding.query_key !== undefined)?.query_key;
  const row = report.queries.find((query) => query.key === key);
  const member = source.members.find(({ name }) => name === row?.members[0]);
  if (row === undefined || member === undefined || (row.query !== null && !isQuery(row.query))) return report;
  const params = { key: row.key, from_ms: report.from_ms, to_ms: report.to_ms };
  const answer = await callFeature(source, member, { ...HISTORY_API.statement, params, budgetMs: NEXT_STEP_MS }).catch(
    (error: unknown) => {
      if (!(error instanceof Refusal)) throw error;
      return {
        explain: [],
        tables: [],
        notes: [`${member.name} gave no EXPLAIN for the query: ${error.problem.message}.`],
      };
    },
  );
  const step: NextStep = { ...answer, query_key: row.key, member: member.name, database: row.database };
  return { ...report, next_step: step };
}

export function clusterSamples(source: HistorySource, period: Period): Promise<readonly Sample[]> {
  return samplesIn(source, keptSteps(period));
}

/** The last hour in full detail, and the time before it in steps of two minutes. Empty if no member has a history. */
export async function recentSamples(source: HistorySource, spanMs: number): Promise<readonly Sample[]> {
  const nowMs = Date.now();
  const { stepMs } = TIERS[1];
  const start = startOf(nowMs - spanMs, stepMs);
  const middle = startOf(nowMs - HOUR_MS, stepMs);
  const parts = [
    { from_ms: start, to_ms: middle, step_ms: stepMs },
    { from_ms: middle, to_ms: startOf(nowMs, SLICE_MS), step_ms: SLICE_MS },
  ].filter((steps) => steps.from_ms < steps.to_ms);
  const found = await Promise.allSettled(parts.map((steps) => samplesIn(source, steps)));
  return found.flatMap((result) => (result.status === 'fulfilled' ? result.value : []));
}

/** All members have the same tables, so those come from the one that has watched them longest. */
export async function clusterGrowth(source: HistorySource): Promise<ClusterGrowth> {
  const { answers, notes } = await askAll(source, HISTORY_API.growth);
  const [longest] = top(answers, ({ body }) => body.observed_ms, 1);
  const disks = answers.flatMap(({ name, body }) => body.disks.map((disk) => ({ member: name, ...disk })));
  return { observed_ms: 0, tables: [], ...longest?.body, disks, notes };
}

function keptSteps(period: Period): Steps {
  const steps = stepsOf(period, Date.now());
  if (steps.from_ms < steps.to_ms) return steps;
  throw new Refusal(MONITOR_ERRORS.periodNotKept());
}

async function samplesIn(source: HistorySource, steps: Steps): Promise<readonly Sample[]> {
  const { answers } = await askAll(source, { ...HISTORY_API.samples, params: { ...steps } });
  return joinedSamples(answers.flatMap(({ body }) => body));
}

/** A member that fails gets a note. Throws Refusal if all do. */
async function askAll<Body>(
  source: HistorySource,
  call: FeatureCall<Body>,
  budgetMs = BUDGET_MS,
): Promise<{ answers: readonly { name: string; body: Body }[]; notes: readonly string[] }> {
  const failures = new Map<string, Refusal>();
  const ask = async (member: Member) => {
    try {
      return [{ name: member.name, body: await callFeature(source, member, { ...call, budgetMs }) }];
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      failures.set(member.name, error);
      return [];
    }
  };
  const answers = (await Promise.all(source.members.map(ask))).flat();
  const [first] = failures.values();
  if (answers.length === 0 && first !== undefined) throw first;
  const notes = [
    ...(source.absent ?? []).map((name) => [name, 'it is down']),
    ...[...failures].map(([name, error]) => [name, isUnsupported(error) ? 'it runs Patroni' : error.problem.message]),
  ].map(([name, why]) => `The history of ${name} is missing: ${why}.`);
  return { answers, notes };
}
