import { expect, test } from 'vitest';
import { decodeCluster, type StoredKey } from '../../../src/core/layout/decode-cluster.ts';
import { journalEntries } from '../../../src/core/layout/journal.ts';
import { keysFor } from '../../../src/core/layout/keys.ts';
import { encodeMember } from '../../../src/core/layout/member-key.ts';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import { events } from '../../../src/ctl/commands/events/events.ts';
import { aSession, type FakeSession } from '../ctl/a-session.ts';
import { released } from './released.ts';

type Moment = 'bootstrap' | 'scheduled' | 'paused' | 'switchover' | 'afterFailover';

const moments = released('etcd', '0.1.0') as Record<Moment, { revision: number; keys: readonly StoredKey[] }>;
const KEYS = keysFor('service', 'demo');

const viewAt = (moment: Moment): ClusterView => decodeCluster(moments[moment].keys, moments[moment].revision, KEYS);
const keyAt = (moment: Moment, name: string): StoredKey | undefined =>
  moments[moment].keys.find(({ key }) => key === name);
const parsed = (stored: StoredKey | undefined): unknown => JSON.parse(stored?.value ?? '');

/** A kornakctl session on the healthy cluster. */
function ctlSession(): FakeSession {
  const session = aSession({});
  const reading = {
    view: viewAt('afterFailover'),
    config: undefined,
    events: () => journalEntries(KEYS.events, moments.afterFailover.keys),
    audit: () => journalEntries(KEYS.audit, moments.afterFailover.keys),
  };
  return { ...session, dcs: { ...session.dcs, read: () => Promise.resolve(reading) } };
}

test.each(Object.keys(moments) as Moment[])('every key is understood, and no member field is lost: %s', (moment) => {
  const { nonsense, members } = viewAt(moment);
  expect(nonsense).toEqual([]);
  expect(members).toHaveLength(moments[moment].keys.filter(({ key }) => key.includes('/members/')).length);
  for (const { name, data } of members)
    expect(JSON.parse(encodeMember(data))).toMatchObject(parsed(keyAt(moment, KEYS.member(name))) as object);
});

test('a bootstrap in progress', () => {
  expect(viewAt('bootstrap')).toMatchObject({ initialize: { value: '' }, bootstrapper: 'a', leader: undefined });
});

test('a scheduled switchover', () => {
  expect(viewAt('scheduled').failover.value).toMatchObject({ leader: 'a', scheduledAt: '2100-01-01T00:00:00+00:00' });
});

test('maintenance mode', () => {
  expect(viewAt('paused')).toMatchObject({ config: { value: { paused: true } }, unguarded: [{ name: 'a', term: 8 }] });
});

test('the election of a switchover', () => {
  const position = { timeline: 1, lsn: 67210672n };
  expect(viewAt('switchover')).toMatchObject({
    leader: undefined,
    failover: { value: { leader: 'a', candidate: 'b' } },
    last: { value: { name: 'a', term: 8, timeline: 1, lsn: 67210552n, final: true } },
    votes: [
      { name: 'b', term: 8, position },
      { name: 'c', term: 8, position },
    ],
  });
});

test('a healthy cluster after a failover', () => {
  expect(viewAt('afterFailover')).toMatchObject({
    initialize: { value: '7723677011372388857' },
    config: { value: { ttlMs: 30_000, failsafeMode: true, paused: false } },
    leader: { name: 'a', term: 154 },
    term: { value: { name: 'a', timeline: 3, from: { timeline: 2, lsn: 67211248n }, priority: 1 } },
    sync: { value: { leader: 'a', voters: ['c'] } },
    failover: { value: undefined },
    failsafe: { value: parsed(keyAt('afterFailover', KEYS.failsafe)) },
    status: { optime: 67211296n, slots: { archiver: 50331688n }, retainSlots: ['a', 'b', 'c'] },
    history: {
      value: [
        { timeline: 1, lsn: 67210672n, newLeader: 'b' },
        { timeline: 2, lsn: 67211248n, newLeader: 'a' },
      ],
    },
  });
});

test('kornakctl events shows every event and audit entry', async () => {
  const session = ctlSession();
  await events({ cluster: 'demo', limit: 1_000, json: true }, session);
  const stored = [KEYS.events, KEYS.audit].flatMap((key) => parsed(keyAt('afterFailover', key)) as { text: string }[]);
  const shown = session.terminal.outLines.map((line) => (JSON.parse(line) as { text: string }).text);
  expect(shown.toSorted()).toEqual(stored.map(({ text }) => text).toSorted());
});
