// Judges the leader's slices as they are recorded. What is usual is kept in etcd, because the next leader has no history as a
// primary, and this one's may be gone.
import { z } from 'zod';
import type { JsonRecord } from '../../../core/basics/json-record.ts';
import { MINUTE_MS } from '../../../core/basics/magnitudes.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { FeatureContext, FeatureKeys } from '../../feature.ts';
import type { Silence, Trends } from '../../health/facts/trends.ts';
import { clientOf, detailParts } from '../details.ts';
import type { Period, Series } from '../model.ts';
import type { ApplicationActivity } from '../record/application-work.ts';
import { describeRefusal } from '../refusals.ts';
import { added, largestFirst, sum } from '../series.ts';
import { SLICE_MS } from '../tiers.ts';
import type { Slice } from '../usage.ts';
import { APPLICATIONS, type Applications, NO_APPLICATIONS } from './application.ts';
import { hasLostWork, withObservation } from './applications.ts';
import type { Explanation, Signs } from './cause.ts';
import { breakagesIn, FAILURES, type Failures, withAttempts } from './failures.ts';
import { isDecided, judged, type Judgement } from './judge.ts';
import { lockouts } from './lockouts.ts';
import { isRegular, silentApplications } from './pauses.ts';
import { readingOf } from './reading.ts';
import { BUSY_PER_S, NOTHING_USUAL, USUAL } from './usual.ts';

const KEY = 'usual';
const STORED = z.object({
  version: z.literal(1),
  usual: USUAL,
  trouble_since_ms: z.number().optional(),
  /** Kornak 0.9 did not store it. */
  applications: APPLICATIONS.optional(),
  /** Kornak 0.10 did not store it. */
  failures: FAILURES.optional(),
});
const SAVE_EVERY_MS = 10 * MINUTE_MS;
/** An application is saved once it has worked in this many slices. */
const NEWCOMER_SLICES = 3;
const SAVE_NEWCOMERS_MS = 3 * SLICE_MS;

interface Parts extends Pick<FeatureContext, 'log'> {
  readonly keys: Pick<FeatureKeys, 'get' | 'update'>;
  readonly explain: (period: Period, signs: Signs) => Promise<Explanation>;
}

interface State extends Judgement {
  readonly applications: Applications;
  readonly failures: Failures;
}

/** The applications that the leader has saved in the history's keys. */
export function knownApplications(keys: Pick<FeatureKeys, 'get'>): Applications['list'] {
  return STORED.safeParse(keys.get(KEY)?.value).data?.applications?.list ?? [];
}

export class TroubleWatch {
  silences: Trends['silences'] = null;
  breakages: Trends['breakages'] = null;
  readonly #parts: Parts;
  /** The record in etcd, which is decoded only when it has changed. */
  #decoded: { readonly value: unknown; readonly state: State } | undefined;
  #judgement: State | undefined;
  /** Those of each slice in the judgement's window. */
  #messages: readonly Series[] = [];
  #explained: (Period & { readonly explanation: Explanation; readonly kind: string }) | undefined;
  #isExplaining = false;
  #savedAt = 0;
  #isSaving = false;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  get trouble(): Trends['trouble'] {
    if (this.#judgement === undefined || !isDecided(this.#judgement)) return null;
    const { sinceMs, symptom } = this.#judgement;
    if (sinceMs === undefined) return undefined;
    if (symptom === undefined || this.#explained?.from_ms !== sinceMs) return null;
    return { since_ms: sinceMs, symptom: symptom.text, ...this.#explained.explanation };
  }

  /** Resolves when `trouble` is up to date. Never rejects. */
  async take(slice: Slice, activity: ApplicationActivity, nameOf?: (key: string) => string): Promise<void> {
    if (!slice.is_leader) {
      this.#judgement = undefined;
      this.#explained = undefined;
      this.silences = null;
      this.breakages = null;
    }
    // A server that is too busy to be sampled still logs its errors.
    if (!slice.is_leader || (slice.sampled_ms === 0 && slice.details?.errors === undefined)) return;
    const stored = this.#stored();
    const own = this.#judgement ?? stored;
    // etcd may have answered only after the first slices.
    const isBehind = stored.usual.slices > own.usual.slices && this.#savedAt === 0;
    const now = nextState(isBehind ? stored : own, slice, activity, nameOf);
    this.#judgement = now;
    this.#messages = [activity.messages, ...this.#messages].slice(0, now.window.length);
    if (activity.work !== undefined) {
      this.silences = silencesIn(now.applications, slice);
      this.breakages = breakagesIn(now.failures);
    }
    if (this.#isWorthSaving(now, stored, slice.at)) void this.#save(now, slice.at);
    await this.#explain(now, slice.at + SLICE_MS);
  }

  #stored(): State {
    const value = this.#parts.keys.get(KEY)?.value;
    if (this.#decoded !== undefined && this.#decoded.value === value) return this.#decoded.state;
    const { data } = STORED.safeParse(value);
    const state = {
      usual: data?.usual ?? NOTHING_USUAL,
      sinceMs: data?.trouble_since_ms,
      window: [],
      applications: data?.applications ?? NO_APPLICATIONS,
      failures: data?.failures ?? [],
    };
    this.#decoded = { value, state };
    return state;
  }

  /** An idle cluster writes nothing, and a young one writes more often. */
  #isWorthSaving(now: State, stored: State, at: number): boolean {
    const { usual, sinceMs, applications } = now;
    if (this.#isSaving) return false;
    if (sinceMs !== stored.sinceMs || usual.slices > 1.5 * stored.usual.slices) return true;
    if (outline(now) !== outline(stored)) return true;
    if (hasNewcomer(applications, stored.applications)) return Math.abs(at - this.#savedAt) >= SAVE_NEWCOMERS_MS;
    const hasWork = [...applications.list, ...stored.applications.list].some(({ streak }) => streak > 0);
    const { calls, transactions } = stored.usual.recent;
    const wasBusy = calls >= BUSY_PER_S.calls || transactions >= BUSY_PER_S.transactions;
    return (
      (wasBusy || hasWork || usual.slices !== stored.usual.slices) && Math.abs(at - this.#savedAt) >= SAVE_EVERY_MS
    );
  }

  /** The next slice repeats a write that has failed. */
  async #save({ usual, sinceMs, applications, failures }: State, at: number): Promise<void> {
    const { keys, log } = this.#parts;
    const record = compact({ version: 1, usual, applications, failures, trouble_since_ms: sinceMs });
    this.#isSaving = true;
    try {
      await keys.update(KEY, () => record);
      this.#savedAt = at;
    } catch (error) {
      log.log('DEBUG', `cannot save the usual load: ${reasonOf(error)}`);
    } finally {
      this.#isSaving = false;
    }
  }

  /** It asks again when the period has doubled, which costs an overloaded server little, and a minute after the symptom has changed. */
  async #explain({ sinceMs, symptom }: Judgement, endMs: number): Promise<void> {
    if (sinceMs === undefined || symptom === undefined || this.#isExplaining) return;
    const last = this.#explained;
    const period = { from_ms: sinceMs, to_ms: endMs };
    const kind = [symptom.isWaiting, largestFirst({ ...symptom.errors, ...symptom.refusals })[0]].join();
    if (last?.from_ms === sinceMs && endMs - last.to_ms < (last.kind === kind ? last.to_ms - sinceMs : MINUTE_MS))
      return;
    this.#isExplaining = true;
    const explanation = await this.#parts.explain(period, { ...symptom, messages: added(this.#messages) });
    this.#explained = { ...period, kind, explanation };
    this.#isExplaining = false;
  }
}

function nextState(
  before: State,
  slice: Slice,
  { work, refusals, statements }: ApplicationActivity,
  nameOf?: (key: string) => string,
): State {
  const { applications, failures, sinceMs } = before;
  const seen = work && { at: slice.at, work, refusals, hasTrouble: sinceMs !== undefined };
  const context = seen && {
    lockouts: lockouts(applications, seen),
    // During the trouble, the applications get used to their loss.
    hasLostWork: (key: string) => seen.hasTrouble || hasLostWork(key, applications, seen),
  };
  const judgement = judged(before, slice.at, readingOf(slice, nameOf, context));
  if (seen === undefined) return Object.assign({}, judgement, { applications, failures });
  const observed = withObservation(applications, seen);
  const attempted = withAttempts(failures, observed, seen, statements);
  return Object.assign({}, judgement, { applications: observed, failures: attempted });
}

/** Six digits are enough for an average. Times and counts stay exact. */
function compact(record: object): JsonRecord {
  const shortened = (_: string, value: unknown): unknown =>
    typeof value === 'number' && !Number.isInteger(value) ? Number(value.toPrecision(6)) : value;
  return JSON.parse(JSON.stringify(record, shortened)) as JsonRecord;
}

/** The routers report only the refusals of saved applications. */
function hasNewcomer({ list }: Applications, stored: Applications): boolean {
  return list.some((it) => it.worked >= NEWCOMER_SLICES && !stored.list.some(({ key }) => key === it.key));
}

/** What the next leader must know at once: which applications are expected to work, which are silent, and what always fails. */
function outline({ applications, failures }: State): string {
  const regular = applications.list.filter((application) => isRegular(application, applications));
  const lists = [regular, silentApplications(applications), failures.filter(({ run }) => run?.is_reported)];
  return JSON.stringify(lists.map((all) => all.map(({ key }) => key).toSorted()));
}

function silencesIn(applications: Applications, { details, sampled_ms: sampledMs }: Slice): readonly Silence[] {
  return silentApplications(applications).map(({ key, since_ms: sinceMs, work_before: work, refusal }) => {
    const [user = '', database = ''] = detailParts(key);
    const idle = Object.entries(details?.idle ?? {}).filter(([client]) => clientOf(client).user === user);
    const open = Math.round(sum(idle.map(([, ms]) => ms)) / (sampledMs || SLICE_MS));
    const leak = open > 1 ? `It keeps ${open} idle transactions open, so its pool may be empty.` : undefined;
    const clue = refusal === undefined ? leak : describeRefusal(refusal).cause;
    return { user, database, since_ms: sinceMs, work_per_s: work, clue };
  });
}
