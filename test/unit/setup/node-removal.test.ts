import { describe, expect, it, vi } from 'vitest';
import { REMOVAL_ERRORS } from '../../../src/errors/features/node-removal.ts';
import { READ_DIAGNOSIS } from '../../../src/setup/observe/diagnosis.ts';
import { READ_SWITCHOVER_WARNINGS } from '../../../src/setup/observe/switchover-warnings.ts';
import { makePlan } from '../../../src/setup/plan/make-plan.ts';
import { planWithHealth } from '../../../src/setup/reconcile/plan-with-health.ts';
import { answering, channelTo } from '../../support/host-calls.ts';
import { blueprintOf, decode, running, specOf, titlesOf, withDown } from './fixtures.ts';

const ETCD = 'etcd: {hosts: [n2]}';
const THREE = specOf([1, 2, 3], ETCD);
const UNLOGGED = 'a change of primary empties 1 unlogged table';
const DAMAGE = { kornak: { concerns: [{ kind: 'damage', detail: 'a wrong checksum' }] } };

/** n1 is the primary. `keys` is added to the members' keys, and doctor finds damage on the members in `found`. */
async function planned(spec, { keys = {}, found = [], before = THREE, seen = running(before, spec) } = {}) {
  const members = seen.cluster.members.map((member) => ({ ...member, data: { ...member.data, ...keys[member.name] } }));
  const findings = found.map((member: string) => ({
    condition: 'checksum_failure',
    severity: 'critical',
    member,
    summary: `${member} has damaged pages`,
  }));
  const calls = [
    answering(READ_DIAGNOSIS, () => Promise.resolve({ findings })),
    answering(READ_SWITCHOVER_WARNINGS, () => Promise.resolve([UNLOGGED])),
  ];
  const open = vi.fn(() => channelTo(...calls));
  const input = { observation: { ...seen, cluster: { ...seen.cluster, members } }, base: blueprintOf(spec) };
  const { plan, warnings } = await planWithHealth(makePlan, input, { spec, shellFor: () => ({ open }) });
  return { open, warnings, notes: plan.notes.join(), switchovers: titlesOf(plan, /switch over/).join() };
}

const refusal = ({ code }, text) => ({ problem: { code, message: expect.stringContaining(text) } });

describe('removing the primary', () => {
  const spec = specOf([2, 3], ETCD);

  it('offers every healthy replica, and warns of what the switchover loses', async () => {
    expect(await planned(spec)).toMatchObject({
      switchovers: expect.stringMatching(/to n2 or n3$/),
      warnings: [UNLOGGED],
      notes: expect.stringContaining('Delete it'),
    });
  });

  it.each([
    ['publishes its damage', { keys: { n2: DAMAGE } }],
    ['is damaged according to doctor', { found: ['n2'] }],
    ['lacks a library', { keys: { n2: { kornak: { concerns: [{ kind: 'library', detail: 'postgis' }] } } } }],
  ])('leaves out a replica that %s', async (_, trouble) => {
    expect((await planned(spec, trouble)).switchovers).toMatch(/over to n3$/);
  });

  it('is refused if only damaged replicas stay', async () => {
    await expect(planned(spec, { keys: { n2: DAMAGE }, found: ['n3'] })).rejects.toMatchObject(
      refusal(REMOVAL_ERRORS.noSuccessor, 'n2: it has damaged pages; n3: it has damaged pages'),
    );
  });

  it('is refused too if it moves to a new address', async () => {
    const moved = decode(`cluster: shop\nnodes: {n1: 10.0.0.9, n2: 10.0.0.2, n3: 10.0.0.3}\n${ETCD}`);
    await expect(planned(moved, { found: ['n2', 'n3'] })).rejects.toMatchObject(
      refusal(REMOVAL_ERRORS.noSuccessor, 'n1'),
    );
  });

  it('goes to a new node instead of damaged ones, and keeps the old data', async () => {
    const { switchovers, notes, warnings } = await planned(specOf([2, 3, 4], ETCD), { found: ['n2', 'n3'] });
    expect(switchovers).toMatch(/over to n4$/);
    expect(notes).not.toContain('Delete it');
    expect(warnings.join()).toMatch(/Check this first: n2 has damaged pages.*Do not delete \S+ on n1/);
  });

  it('counts the tags that the file gives a replica', async () => {
    const tagged = (nodes, tags) =>
      decode(`cluster: shop\nnodes: {${nodes}n2: {address: 10.0.0.2, tags: {${tags}}}}\n${ETCD}`);
    const before = tagged('n1: 10.0.0.1, ', 'nofailover: true');
    expect((await planned(tagged('', ''), { before })).switchovers).toMatch(/over to n2$/);
  });
});

describe('removing a replica', () => {
  const spec = specOf([1, 2], ETCD);

  it('is possible if it is damaged or dead, whatever the state of the others', async () => {
    expect((await planned(spec, { found: ['n3'] })).notes).toContain('Delete it');
    const all = await planned(spec, { found: ['n1', 'n2', 'n3'] });
    expect([all.notes.includes('Delete it'), all.warnings.at(-1)]).toEqual([false, expect.stringMatching(/^Do not/)]);
    const seen = withDown(running(THREE, spec), 'n3');
    expect((await planned(spec, { seen, found: ['n1', 'n2'] })).notes).toContain('is unreachable');
  });

  it('is refused if it has the only good copy', async () => {
    await expect(planned(spec, { found: ['n1', 'n2'] })).rejects.toMatchObject(
      refusal(REMOVAL_ERRORS.onlyGoodCopy, 'n3'),
    );
  });

  it('is possible while one good copy stays', async () => {
    expect((await planned(spec, { found: ['n1'] })).notes).toContain('Delete it');
  });
});

describe('a changed parameter', () => {
  const changed = (nodes, parameter) => specOf(nodes, `postgresql: {parameters: {${parameter}}}\n${ETCD}`);

  it("gets update's warnings if it needs a restart", async () => {
    expect((await planned(changed([1, 2, 3], 'max_connections: 333'))).warnings).toEqual([UNLOGGED]);
    const alone = await planned(changed([2], 'max_connections: 333'), { before: specOf([2], ETCD) });
    expect(alone.warnings).toEqual([expect.stringContaining('interrupted while n2 restarts')]);
  });

  it('does not wait for doctor otherwise', async () => {
    expect((await planned(changed([1, 2, 3], 'work_mem: 9MB'))).open).not.toHaveBeenCalled();
  });
});

describe('a plan that changes max_connections', () => {
  const limit = (value: number) => specOf([1, 2, 3], `${ETCD}\npostgresql: {parameters: {max_connections: ${value}}}`);
  const OUTAGE = expect.stringMatching(/interrupted while n1 restarts.*max_connections is lowered/);
  const pending = {
    pendingRestart: true,
    pendingRestartReason: { max_connections: { old_value: '300', new_value: '250' } },
  };

  it('says that the primary restarts in place only if the limit is lowered', async () => {
    expect((await planned(limit(250), { before: limit(300) })).warnings).toContainEqual(OUTAGE);
    expect((await planned(limit(350), { before: limit(300) })).warnings).not.toContainEqual(OUTAGE);
  });

  it('compares with the running value if a restart is already pending', async () => {
    for (const value of [250, 280])
      expect((await planned(limit(value), { before: limit(250), keys: { n1: pending } })).warnings).toContainEqual(
        OUTAGE,
      );
  });
});
