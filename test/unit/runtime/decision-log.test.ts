import { describe, expect, it } from 'vitest';
import type { ClusterEvent } from '../../../src/core/model/event.ts';
import {
  type DecisionLine,
  decisionLines,
  type LastLogged,
  type LoggedDecision,
} from '../../../src/runtime/decision-log.ts';

const STATUS: LoggedDecision = { rule: 'P90', why: 'no action. I am (a), the leader with the lock', events: [] };
const ROUTINE: LoggedDecision = { rule: 'P50', why: 'advancing slots', level: 'DEBUG', events: [] };
const PROBLEM = { code: 'KN8203', message: 'start failed', hint: 'read the log' } as const;

function event(fields: Partial<ClusterEvent>): ClusterEvent {
  const base = { member: 'a', wallAt: '', atMs: 0, rule: 'P01', text: 'event', evidence: {} } as const;
  return { kind: 'postgres.promoted', ...base, ...fields };
}

/** Takes one decision a second, and returns the lines above DEBUG. */
function logged(decisions: readonly LoggedDecision[]): readonly (DecisionLine & { readonly second: number })[] {
  let last: LastLogged | undefined;
  return decisions.flatMap((decision, second) => {
    const result = decisionLines(decision, last, second * 1_000);
    ({ last } = result);
    return result.lines.filter(({ level }) => level !== 'DEBUG').map((line) => Object.assign({ second }, line));
  });
}

function secondsLogged(decisionAt: (second: number) => LoggedDecision): readonly number[] {
  return logged(Array.from({ length: 150 }, (_, second) => decisionAt(second))).map(({ second }) => second);
}

describe('logging decisions', () => {
  it('logs the status line once a minute while routine work alternates with it', () => {
    expect(secondsLogged((second) => (second % 2 === 0 ? STATUS : ROUTINE))).toEqual([0, 60, 120]);
  });

  it('logs the status line at once when its text changes', () => {
    const other = { ...STATUS, why: 'no action. I am (a), the standby leader with the lock' };
    expect(secondsLogged((second) => (second < 5 ? STATUS : other))).toEqual([0, 5, 65, 125]);
  });

  it.each(['WARNING', 'ERROR'] as const)('repeats a lasting %s once a minute', (level) => {
    expect(secondsLogged((second) => ({ ...ROUTINE, level, why: `down for ${second} s` }))).toEqual([0, 60, 120]);
  });

  it('logs any other lasting INFO decision once', () => {
    expect(secondsLogged((second) => ({ rule: 'P50', why: `waiting for ${second} s`, events: [] }))).toEqual([0]);
  });

  it('logs the status line again after a failure that only an event reported', () => {
    const lines = logged([STATUS, { ...ROUTINE, events: [event({ kind: 'job.failed' })] }, STATUS]);
    expect(lines.map(({ level }) => level)).toEqual(['INFO', 'ERROR', 'INFO']);
  });
});

describe('logging events', () => {
  it.each(['postgres.crashed', 'postgres.fenced', 'job.failed', 'leader.lost'] as const)('logs %s as ERROR', (kind) => {
    expect(logged([{ ...ROUTINE, events: [event({ kind })] }])).toMatchObject([{ level: 'ERROR' }]);
  });

  it("uses the event's own level, code and hint", () => {
    const failed = event({ kind: 'job.failed', level: 'WARNING', code: PROBLEM.code, hint: PROBLEM.hint });
    expect(logged([{ ...ROUTINE, events: [failed] }])).toMatchObject([
      { level: 'WARNING', fields: { code: PROBLEM.code, hint: PROBLEM.hint } },
    ]);
  });

  it('logs one line, with the higher level and the code, when a decision and its event have the same text', () => {
    const decision = { ...ROUTINE, level: 'ERROR', problem: PROBLEM, why: 'event' } as const;
    const lines = logged([
      { ...decision, events: [event({})] },
      { ...decision, events: [] },
    ]);
    expect(lines).toMatchObject([{ level: 'ERROR', fields: { event: 'postgres.promoted', code: PROBLEM.code } }]);
  });

  it('rounds durations and writes field names in snake case', () => {
    const evidence = { tookMs: 188.567, keyAgoMs: 0.4, reign: 7, pledges: 'b', walFreeMiB: 12, manner: null };
    expect(logged([{ ...ROUTINE, events: [event({ evidence })] }])[0]?.fields).toEqual({
      event: 'postgres.promoted',
      rule: 'P01',
      duration_ms: 189,
      key_ago_ms: 0,
      term: 7,
      votes: 'b',
      wal_free_mib: 12,
      manner: null,
    });
  });
});

it('logs the end of a job before the decision that follows it', () => {
  const events = [event({ rule: 'L40', text: 'promoted' }), event({ rule: STATUS.rule, text: 'consequence' })];
  expect(logged([{ ...STATUS, events }]).map(({ text }) => text)).toEqual(['promoted', STATUS.why, 'consequence']);
});
