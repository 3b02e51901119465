// Ten years of backups against a model that remembers every backup, and knows nothing of marks.
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { PERIOD_KINDS } from '../../src/core/config-change/kept-backups.ts';
import { planExpiry } from '../../src/features/backup/keeping/expiry-plan.ts';
import { type Stored, withMark, withPeriodMarks } from '../../src/features/backup/keeping/period-marks.ts';
import { type ExpireRun, expiryRuns, type RetentionFacts } from '../../src/features/backup/operations/retention.ts';
import { isEndOnly } from '../../src/features/repository/marks.ts';
import { settingsFor } from '../../src/features/repository/settings.ts';
import { runs } from './runs.ts';

const DAY_MS = 86_400_000;
const DAYS = 3_653;
/** A Monday. */
const START = Date.UTC(2024, 0, 1);
/** The backups start at 13:00 UTC, which is already the next day in Auckland. */
const DAYS_AHEAD = { UTC: 0, 'Pacific/Auckland': 1, 'America/Los_Angeles': 0 };
const timeOf = (day: number): number => START + (day + 13 / 24) * DAY_MS;
const labelsOf = (backups: readonly Stored[]) => backups.map(({ label }) => label);

const EVENT = fc.oneof(
  { weight: 3, arbitrary: fc.constant('sound') },
  fc.constantFrom('missed', 'failed', 'damaged', 'rots', 'named', 'without settings'),
);
const STORY = fc.record({
  ordinary: fc.oneof(
    fc.record({ full: fc.integer({ min: 1, max: 4 }) }),
    fc.record({ days: fc.integer({ min: 1, max: 60 }) }),
  ),
  diff: fc.option(fc.integer({ min: 1, max: 3 }), { nil: undefined }),
  periods: fc.record({ weekly: fc.nat(6), monthly: fc.nat(14), yearly: fc.nat(8) }),
  zone: fc.constantFrom('UTC', 'Pacific/Auckland', 'America/Los_Angeles'),
  everyDays: fc.integer({ min: 2, max: 9 }),
  fullEvery: fc.integer({ min: 1, max: 7 }),
  events: fc.array(EVENT, { minLength: 97, maxLength: 97 }),
});
type Story = typeof STORY extends fc.Arbitrary<infer Value> ? Value : never;

function numberIn({ args }: ExpireRun, option: string): number {
  return Number(args.find((arg) => arg.startsWith(`--repo1-retention-${option}=`))?.split('=')[1] ?? Infinity);
}

/** What pgBackRest leaves. */
function afterRun(backups: readonly Stored[], run: ExpireRun): readonly Stored[] {
  const fulls = backups.filter(({ type }) => type === 'full').slice(0, -numberIn(run, 'full'));
  const diffs = backups.filter(({ type }) => type !== 'incr').slice(0, -numberIn(run, 'diff'));
  const gone = new Set(
    run.set === undefined ? labelsOf([...fulls, ...diffs.filter(({ type }) => type === 'diff')]) : [run.set],
  );
  for (const { label, prior = '' } of backups) if (gone.has(prior)) gone.add(label);
  return backups.filter(({ label }) => !gone.has(label));
}

/** The backup before which pgBackRest deletes WAL, if it deletes any. */
function walStart(backups: readonly Stored[], all: readonly ExpireRun[]): string | undefined {
  const count = Math.min(...all.flatMap((run) => [numberIn(run, 'archive'), numberIn(run, 'full')]));
  return backups.filter(({ type }) => type === 'full').at(-count)?.label;
}

class Years {
  readonly #story: Story;
  readonly #settings: Record<'all' | 'ordinary', RetentionFacts['settings']>;
  #actual: readonly Stored[] = [];
  /** A repository with only the ordinary retention. */
  #plain: readonly Stored[] = [];
  readonly #promises: { label: string; period?: string; holds: (nowMs: number) => boolean }[] = [];

  constructor(story: Story) {
    const { ordinary, diff, periods, zone } = story;
    const settings = (more: object) => {
      const backup = { retention: { ...ordinary, diff, ...more }, schedule: { time_zone: zone } };
      return settingsFor({ local: { kornak: { backup } }, shared: {} });
    };
    this.#story = story;
    this.#settings = { all: settings(periods), ordinary: settings({}) };
  }

  step(number: number, event: string): void {
    // A failed backup leaves nothing in the repository, but an expiry that was due may still run.
    if (event === 'missed') return;
    const nowMs = timeOf(number * this.#story.everyDays);
    if (event === 'rots') this.#rot(number);
    if (event !== 'failed') this.#backUp(number, event, nowMs);
    if (this.#plain.findLast(({ type }) => type === 'full')?.isSound === true) this.#expire(event, nowMs);
  }

  #rot(number: number): void {
    const full = this.#actual[number % this.#actual.length]?.label.slice(0, 6) ?? 'none';
    const damage = (it: Stored): Stored => (it.label.startsWith(full) ? { ...it, isSound: false } : it);
    this.#actual = this.#actual.map(damage);
    this.#plain = this.#plain.map(damage);
  }

  #backUp(number: number, event: string, nowMs: number): void {
    const last = this.#plain.at(-1);
    const id = String(number).padStart(5, '0');
    let backup: Stored = { label: `${id}F`, type: 'full', startedAtMs: nowMs, isSound: event !== 'damaged' };
    if (last?.isSound === true && number % this.#story.fullEvery !== 0) {
      const full = last.label.slice(0, 6);
      const base =
        number % 3 === 0 ? ({ type: 'diff', prior: full } as const) : ({ type: 'incr', prior: last.label } as const);
      backup = { ...backup, ...base, label: `${full}_${id}` };
    }
    this.#plain = [...this.#plain, backup];
    if (event === 'named') {
      const untilMs = nowMs + (number % 400) * DAY_MS;
      backup = withMark(backup, { kind: 'name', name: id, until: new Date(untilMs).toISOString() });
      this.#promises.push({ label: backup.label, holds: (atMs) => atMs < untilMs });
    }
    this.#actual = [...this.#actual, backup];
  }

  #periodsAt(atMs: number) {
    const day = new Date(atMs + DAYS_AHEAD[this.#story.zone] * DAY_MS);
    const yearly = day.getUTCFullYear();
    return {
      weekly: Math.floor((day.getTime() - START) / (7 * DAY_MS)),
      monthly: yearly * 12 + day.getUTCMonth(),
      yearly,
    };
  }

  /** Each period that has a sound backup is promised one. */
  #promise(nowMs: number): void {
    const sound = this.#actual.filter(({ isSound }) => isSound);
    const labels = new Set(labelsOf(sound));
    const served = new Set(this.#promises.filter(({ label }) => labels.has(label)).map(({ period }) => period));
    for (const kind of PERIOD_KINDS.filter((each) => this.#story.periods[each] > 0))
      for (const { label, type, startedAtMs } of [...sound.filter((it) => it.type === 'full'), ...sound]) {
        const own = this.#periodsAt(startedAtMs)[kind];
        const period = `${kind} ${own}`;
        const age = (atMs: number) => this.#periodsAt(atMs)[kind] - own;
        if (served.has(period) || age(nowMs) > this.#story.periods[kind] || (type !== 'full' && age(nowMs) === 0))
          continue;
        served.add(period);
        this.#promises.push({ label, period, holds: (atMs) => age(atMs) <= this.#story.periods[kind] });
      }
  }

  #facts(stored: readonly Stored[], nowMs: number): RetentionFacts {
    const backups = stored
      .filter((it) => !isEndOnly(it))
      .map(({ label, type, startedAtMs, isSound }) => {
        const at = new Date(startedAtMs).toISOString();
        return {
          label,
          type,
          started_at: at,
          finished_at: at,
          timeline: 1,
          state: isSound ? 'ok' : 'damaged',
        } as const;
      });
    return { settings: this.#settings.ordinary, backups, earlier: [], isUpgrading: false, restored: undefined, nowMs };
  }

  #expire(event: string, nowMs: number): void {
    const settings = this.#settings[event === 'without settings' ? 'ordinary' : 'all'];
    if (settings === this.#settings.all) this.#promise(nowMs);
    const previous = this.#plain.filter(({ type }) => type === 'full').at(-2);
    const plainRuns = expiryRuns(this.#facts(this.#plain, nowMs), undefined);
    this.#plain = plainRuns.reduce(afterRun, this.#plain);
    // A promise ends only once the backups confirm that its time is near.
    const trustedMs = Math.min(nowMs, (previous?.startedAtMs ?? 0) + 35 * DAY_MS);
    const present = new Set(labelsOf(this.#actual));
    const promised = this.#promises
      .filter(({ label, holds }) => holds(nowMs) || (present.has(label) && holds(trustedMs)))
      .map(({ label }) => label);
    const wanted = new Set([...labelsOf(this.#plain), ...promised]);
    for (const { label, prior } of this.#actual.toReversed()) if (wanted.has(label)) wanted.add(prior ?? label);

    const marked = withPeriodMarks(this.#actual, { settings, nowMs });
    const plan = planExpiry(marked, this.#facts(marked, nowMs));
    this.#actual = plan.runs.reduce<readonly Stored[]>(
      afterRun,
      this.#actual.map((it) => plan.remaining.find(({ label }) => label === it.label) ?? it),
    );
    expect(walStart(this.#actual, plan.runs)).toBe(walStart(this.#plain, plainRuns));
    expect(labelsOf(this.#actual).join()).toBe([...wanted].toSorted().join());
  }
}

test('exactly the ordinary and the promised backups remain, with the ordinary WAL', { timeout: 600_000 }, () => {
  const holds = fc.property(STORY, (story) => {
    const years = new Years(story);
    for (let number = 0; number * story.everyDays < DAYS; number += 1)
      years.step(number, story.events[number % story.events.length] ?? '');
  });
  fc.assert(holds, { ...runs(2), endOnFailure: true });
});
