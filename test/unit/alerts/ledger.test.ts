import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { failed } from '../../../src/core/basics/result.ts';
import { DELIVERY_MS, type Ledger, LEDGER, mergeLedgers, pruned } from '../../../src/features/alerts/ledger/ledger.ts';
import { queueOf, withQueued, withSent } from '../../../src/features/alerts/ledger/queue.ts';
import { FORGOTTEN_MS, withoutMember, withView } from '../../../src/features/alerts/ledger/roster.ts';
import { requestedSilence, SILENCE_REQUEST, withSilenceEnded } from '../../../src/features/alerts/ledger/silences.ts';
import {
  isActive,
  isContradicted,
  isDue,
  pendingChanges,
  withChange,
} from '../../../src/features/alerts/ledger/transitions.ts';
import type { Finding, Verdict } from '../../../src/features/health/verdict.ts';
import { healthyView, incident, ledger } from '../../support/alert-builders.ts';

const UNKNOWN: Verdict = { findings: [], covers: () => false };

function clusterVerdict(alert: Finding['alert'], summary: string | undefined): Verdict {
  return {
    findings: summary === undefined ? [] : [{ alert, member: '', summary }],
    covers: (subject) => subject.alert === alert,
  };
}

const DOWN = clusterVerdict('no_primary', 'down');
const UP = clusterVerdict('no_primary', undefined);
const CHANNEL = { id: 'c', minSeverity: 'info' } as const;

/** Applies the verdicts without delay, and queues the notifications. */
function after(start: Ledger, verdicts: readonly Verdict[], nowMs = 0): Ledger {
  return verdicts.reduce((before, verdict) => {
    const changed = pendingChanges(before, verdict, [], 0).reduce(
      (each, change) => withChange(each, change, 'main', nowMs),
      before,
    );
    return withQueued(changed, [CHANNEL], nowMs);
  }, start);
}

/** Delivers everything, and lists what was sent. */
function drained(start: Ledger, nowMs = 0): { readonly sent: string[]; readonly ledger: Ledger } {
  const [next] = queueOf(start, CHANNEL.id, nowMs);
  if (next === undefined) return { sent: [], ledger: start };
  const rest = drained(withSent(start, next, CHANNEL.id), nowMs);
  return { ...rest, sent: [`${next.incident.alert} ${next.status}`, ...rest.sent] };
}

describe('transitions', () => {
  test('members derive the same id without talking, and the next outage gets a new one', () => {
    const a = after(ledger(), [DOWN], 1);
    const b = after(ledger(), [clusterVerdict('no_primary', 'other words')], 2);
    expect(mergeLedgers(a, b).incidents).toHaveLength(1);
    expect(new Set(after(a, [UP, DOWN]).incidents.map(({ id }) => id)).size).toBe(2);
  });

  test('an alert is not resolved without evidence', () => {
    expect(after(ledger(), [DOWN, UNKNOWN]).incidents.filter(isActive)).toHaveLength(1);
  });

  test('an outage also waits for pause_tolerance', () => {
    const delays = { noPrimaryDelayMs: 5_000, delayMs: 15_000 };
    const dueAt = (nowMs: number) =>
      pendingChanges(ledger(), DOWN, [], 0).some((it) => isDue(it, delays, nowMs, 5_000));
    expect([dueAt(9_999), dueAt(10_000)]).toEqual([false, true]);
  });

  test('the delay starts again when the problem goes away', () => {
    const delays = { noPrimaryDelayMs: 5_000, delayMs: 15_000 };
    const first = pendingChanges(ledger(), DOWN, [], 0);
    const dueAt = (earlier: typeof first, nowMs: number) =>
      pendingChanges(ledger(), DOWN, earlier, nowMs).map((change) => isDue(change, delays, nowMs));
    expect([dueAt(first, 4_999), dueAt(first, 5_000)]).toEqual([[false], [true]]);
    expect(dueAt(pendingChanges(ledger(), UP, first, 1_000), 5_000)).toEqual([false]);
  });

  test('one member that sees the primary prevents the alert, and one that sees another problem keeps its alert', () => {
    const etcd: Finding = { alert: 'etcd_unreachable', member: '', summary: '' };
    const peer = { seesPrimary: true, findings: [etcd] };
    expect(pendingChanges(ledger(), DOWN, [], 0).map((change) => isContradicted(change, [peer]))).toEqual([true]);
    const open = after(ledger(), [clusterVerdict('etcd_unreachable', 'x')]);
    const resolving = pendingChanges(open, clusterVerdict('etcd_unreachable', undefined), [], 0);
    expect(resolving.map((change) => [isContradicted(change, [peer]), isContradicted(change, [])])).toEqual([
      [true, false],
    ]);
  });

  test('each failover fires once, and ends the alert of the previous one', () => {
    const failover = (event: string): Verdict => ({
      ...UNKNOWN,
      findings: [{ alert: 'failover', member: '', summary: '', event }],
    });
    const { incidents } = after(ledger(), [failover('1'), failover('1'), failover('2'), failover('1')]);
    expect(incidents.map((each) => [each.event, isActive(each)])).toEqual([
      ['1', false],
      ['2', true],
    ]);
  });
});

describe('queue', () => {
  test('an alert that ended while the receiver was down is sent in order, the most urgent first', () => {
    const verdicts = [clusterVerdict('etcd_quota', 'full'), DOWN, UP];
    expect(drained(after(ledger(), verdicts)).sent).toEqual([
      'no_primary firing',
      'no_primary resolved',
      'etcd_quota firing',
    ]);
  });

  test('what one member has sent, another does not repeat', () => {
    const sender = drained(after(ledger(), [DOWN])).ledger;
    const survivor = mergeLedgers(after(ledger(), [DOWN]), sender);
    expect(drained(after(survivor, [UP])).sent).toEqual(['no_primary resolved']);
  });

  test('a new channel gets only active alerts of its severity', () => {
    const state = after(ledger(), [
      DOWN,
      UP,
      clusterVerdict('etcd_quota', 'x'),
      clusterVerdict('etcd_unreachable', 'x'),
    ]);
    const queue = queueOf(withQueued(state, [{ id: 'new', minSeverity: 'critical' }], 0), 'new', 0);
    expect(queue.map((each) => each.incident.alert)).toEqual(['etcd_unreachable']);
  });

  test('stays bounded while a flapping alert cannot be delivered, and keeps the active alerts', () => {
    let state = after(ledger(), [clusterVerdict('etcd_quota', 'full')]);
    for (let round = 1; round <= 220; round += 1) state = pruned(after(state, [DOWN, UP], round), round);
    expect(queueOf(state, CHANNEL.id, 220)).toHaveLength(200);
    const later = pruned(state, DELIVERY_MS + 220);
    expect(drained(later, DELIVERY_MS + 220).sent).toEqual(['etcd_quota firing']);
    expect(after(later, [DOWN]).incidents.at(-1)?.sequence).toBe(221);
  });
});

describe('silences', () => {
  const silenced = (start: Ledger): Ledger => ({
    ...start,
    silences: [{ id: 's', alert: 'no_primary', member: '', reason: '', endsMs: 100, keepMs: 100 }],
  });

  test('an alert that outlasts its silence is sent then', () => {
    const state = after(silenced(ledger()), [DOWN]);
    expect(drained(state).sent).toEqual([]);
    expect(drained(after(state, [UP], 50)).sent).toEqual([]);
    expect(drained(after(state, [DOWN], 100)).sent).toEqual(['no_primary firing']);
  });

  test('an alert that was sent is resolved despite a silence', () => {
    const sent = drained(after(ledger(), [DOWN])).ledger;
    expect(drained(after(silenced(sent), [UP])).sent).toEqual(['no_primary resolved']);
  });

  test('a stale copy does not bring back an ended silence', () => {
    const stale = silenced(ledger());
    expect(drained(after(mergeLedgers(stale, pruned(withSilenceEnded(stale, 's'), 1)), [DOWN], 1)).sent).toHaveLength(
      1,
    );
  });

  test.each([
    [{ alert: 'no-primary', seconds: 60 }, 'must be all or one of '],
    [{ alert: 'all', seconds: 1e9 }, 'between 1 second and 90 days'],
    [{ alert: 'all', seconds: '60' }, 'between 1 second and 90 days'],
    [{ alert: 'no_primary', seconds: 60, member: 'a' }, 'is about the cluster'],
    [{ alert: 'member_down', seconds: 60, member: 'x' }, 'no member is named x'],
  ])('rejects %j', (body, reason) => {
    const { data, error } = SILENCE_REQUEST.safeParse(body);
    expect(
      data === undefined ? failed(error.message) : requestedSilence(data, withView(ledger(), healthyView()), 'id', 0),
    ).toEqual(failed(expect.stringContaining(reason)));
  });
});

test('a forgotten member stays forgotten until it registers again', () => {
  const before = withView(ledger(), healthyView());
  const forgotten = mergeLedgers(before, withoutMember(before, 'b', 0));
  expect(forgotten.roster.map(({ isForgotten }) => isForgotten)).toEqual([false, true, false]);
  expect(
    mergeLedgers(forgotten, withView(forgotten, healthyView())).roster.some(({ isForgotten }) => isForgotten),
  ).toBe(false);
});

test('the entry of a forgotten member is removed in the end, in whatever order the copies meet', () => {
  const before = withView(ledger(), healthyView());
  const early = withoutMember(before, 'b', 0);
  const late = withoutMember(before, 'b', 5);
  const merged = mergeLedgers(early, late);
  const namesAt = (nowMs: number): string[] => pruned(merged, nowMs).roster.map(({ name }) => name);
  expect(mergeLedgers(late, early)).toEqual(merged);
  expect([namesAt(FORGOTTEN_MS - 1), namesAt(FORGOTTEN_MS + 5)]).toEqual([
    ['a', 'b', 'c'],
    ['a', 'c'],
  ]);
});

test('an alert of a later version is skipped when a ledger is read', () => {
  const stored: unknown = JSON.parse(
    JSON.stringify({ ...ledger(), incidents: [{ ...incident(), alert: 'future' }, incident()] }),
  );
  expect(LEDGER.parse(stored).incidents).toEqual([incident()]);
});

test('two members hold the same ledger after one exchange, whatever each has seen and sent', () => {
  const history = fc.array(
    fc.tuple(fc.constantFrom(DOWN, UP, clusterVerdict('etcd_quota', 'x')), fc.nat(9), fc.boolean()),
    { maxLength: 6 },
  );
  const ledgers = history.map((steps) =>
    steps.reduce((state, [verdict, nowMs, sends]) => {
      const next = after(state, [verdict], nowMs);
      return sends ? drained(next).ledger : next;
    }, ledger()),
  );
  fc.assert(
    fc.property(ledgers, ledgers, (a, b) => {
      const merged = mergeLedgers(a, b);
      expect(mergeLedgers(b, a)).toEqual(merged);
      expect(mergeLedgers(merged, a)).toEqual(merged);
      expect(merged.incidents.filter((each) => isActive(each) && each.alert === 'no_primary').length).toBeLessThan(2);
    }),
    { seed: 1, numRuns: 100 },
  );
});
