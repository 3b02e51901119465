import { describe, expect, it } from 'vitest';
import { type Candidate, chooseLeader } from '../../../src/core/explain/survivors.ts';
import { keysFor } from '../../../src/core/layout/keys.ts';
import type { ClusterView } from '../../../src/core/model/cluster.ts';
import { lsn } from '../../../src/core/model/lsn.ts';
import { parseFacts } from '../../../src/setup/observe/host-facts.ts';
import { RECORD_PATH, recordOn } from '../../../src/setup/observe/recovery-record.ts';
import { planRecovery, type Survey } from '../../../src/setup/recover/plan.ts';
import { survivingCopy } from '../../support/surviving-copy.ts';

const HOSTS = [1, 2, 3].map((n) => ({ name: `pg${n}`, address: `10.0.0.${n}`, roles: ['database', 'etcd'] as const }));
const at = (offset: number, timeline = 2) => ({ timeline, lsn: lsn(offset) });

function node(name: string, timeline: number, end: number, more: Partial<Candidate> = {}): Candidate {
  const position = at(end, timeline);
  return { name, tags: {}, systemId: '7', position, applied: position, fork: lsn(16), wasPrimary: false, ...more };
}

/** The hosts of the other nodes are lost. */
function plan(nodes: readonly Candidate[], view: ClusterView | undefined, record?: object) {
  const facts = parseFacts(record ? `\n@@files\nroot 644 :${btoa(JSON.stringify(record))} ${RECORD_PATH}` : '');
  const lost = HOSTS.filter((host) => !nodes.some(({ name }) => name === host.name));
  const survivors = HOSTS.filter((host) => !lost.includes(host)).map((host) => ({ ...host, facts }));
  const fixed = { 'postgresql.port': 5432 } as Survey['fixed'];
  const copies = survivors.map((host) => ({ host, view }));
  const keys = keysFor('/service/', 'shop');
  return planRecovery({ survivors, lost, record: recordOn(survivors), fixed, keys, copies, nodes }, 'b');
}

describe('the node that a recovery continues from', () => {
  it.each([
    ['a newer timeline', node('pg1', 1, 900, { wasPrimary: true }), node('pg2', 2, 100)],
    ['more WAL', node('pg1', 2, 99, { tags: { failover_priority: 9 } }), node('pg2', 2, 100)],
    ['the right to lead', node('pg1', 2, 100, { tags: { nofailover: true } }), node('pg2', 2, 100)],
    ['been the primary', node('pg1', 2, 100), node('pg2', 2, 100, { wasPrimary: true })],
    ["this cluster's data", node('pg1', 9, 100, { systemId: '8' }), node('pg2', 2, 100)],
    ['all that a damaged node had applied', node('pg1', 2, 50, { applied: at(100) }), node('pg2', 2, 100)],
  ])('has %s', (_, worse, better) => {
    expect(chooseLeader([worse, better], survivingCopy())).toBe(better);
  });

  it.each([
    ['KN2609', node('pg2', 2, 50, { systemId: '8' })],
    ['KN2609', node('pg2', 2, 50, { fork: lsn(32) })],
    ['KN2610', node('pg2', 2, 200, { tags: { nofailover: true } })],
    ['KN2615', { name: 'pg2', tags: {}, systemId: undefined, why: 'I/O error' }],
    ['KN2616', node('pg2', 2, 50, { applied: at(200) })],
  ])('is not guessed: %s', (code, other) => {
    expect(chooseLeader([node('pg1', 2, 100), other], undefined)).toMatchObject({ code });
  });
});

it('lets the new primary of a recovery go on alone, and says so', () => {
  const survivor = { ...node('pg3', 2, 96), config: { synchronous_mode: true, kornak: { require_standby: true } } };
  const { restart, notes } = plan([survivor], survivingCopy({ standbys: 'pg3' }));
  expect(JSON.stringify(restart)).toMatch(/kornak\/alone\W+version\W+1\W+member\W+pg3\W+reason\W+recovery/);
  expect(notes).toContain('Commits have one copy until a standby streams.');
});

describe('what a recovery may lose', () => {
  const synchronous = survivingCopy({ standbys: 'pg3' });

  it('is nothing for a synchronous standby at the confirmed position, unless its copy of etcd is old', () => {
    expect(plan([node('pg3', 2, 96)], synchronous).loss).toMatch(
      /pg3 was a synchronous.*has every commit.*out of date/,
    );
  });

  it.each([
    ['another replica', survivingCopy()],
    ['too few standbys of a quorum', survivingCopy({ standbys: 'pg2,pg3', quorum: 1 })],
    ['no copy of etcd', undefined],
  ])('includes acknowledged commits with %s', (_, view) => {
    expect(plan([node('pg3', 2, 100)], view).loss).toContain('only pg1 or pg2 had are lost');
  });

  it('is explained for one standby of a quorum, and is nothing for both', () => {
    const quorum = survivingCopy({ standbys: 'pg2,pg3', quorum: 1 });
    expect(plan([node('pg3', 2, 100)], quorum).loss).toContain('pg3 may lack the latest commits');
    expect(plan([node('pg2', 2, 96), node('pg3', 2, 100)], quorum).loss).toContain('has every commit');
  });

  it.each([
    ['a synchronous standby before the confirmed position', [node('pg3', 2, 88)], synchronous],
    ['an older timeline', [node('pg3', 1, 900)], synchronous],
    ['all nodes before that position', HOSTS.map(({ name }) => node(name, 2, 88)), synchronous],
    ['a standby that has received more', [node('pg3', 2, 96, { received: at(200) })], synchronous],
  ])('is proven for %s', (_, nodes, view) => {
    expect(plan(nodes, view).isLossProven).toBe(true);
    expect(plan(nodes, view).loss).toContain('are lost');
  });

  it('does not rely on a damaged synchronous standby beside another replica', () => {
    const { loss, positions } = plan([node('pg2', 2, 100), node('pg3', 2, 88)], synchronous);
    expect(loss).toContain('only pg1 or pg3 had are lost');
    expect(positions.map((line) => line.includes('damaged'))).toEqual([false, true]);
  });

  it('is what an interrupted run of 0.4.0 recorded, unless the WAL disproves that', () => {
    const lost = HOSTS.slice(0, 2);
    const record = { version: 1, id: 'a', isFinished: false, lost, prefix: '/', postgresPort: 5432, loss: 'Nothing.' };
    expect(plan([node('pg3', 2, 96)], synchronous, record).loss).toBe('Nothing.');
    expect(plan([node('pg3', 2, 88)], synchronous, record).loss).toContain('had confirmed 0/60');
  });
});
