import { describe, expect, it } from 'vitest';
import type { KornakCapabilities } from '../../../src/core/model/cluster.ts';
import type { ClusterSpec } from '../../../src/setup/cluster-file/cluster-spec.ts';
import { UNITS } from '../../../src/setup/render/layout.ts';
import { parseSoftware, type Software } from '../../../src/setup/update/observe.ts';
import { allPrograms, compareVersions, type PackageState, selectPrograms } from '../../../src/setup/update/packages.ts';
import type { UpdateInput } from '../../../src/setup/update/input.ts';
import { planUpdate, type UpdatePlan } from '../../../src/setup/update/plan.ts';
import type { Health } from '../../../src/setup/update/host-verdict.ts';
import { decode, refusalOf, running, specOf, titlesOf, withDown } from './fixtures.ts';
import { healthOf } from './health.ts';

const SPEC = specOf([1, 2, 3], 'proxy: {virtual_ip: 10.0.0.100}');
const TWO = specOf([1, 2], 'etcd: {hosts: {n1: 10.0.0.1, n2: 10.0.0.2, witness: 10.0.0.9}}');

interface Scene extends Partial<Pick<UpdateInput, 'spec' | 'reboot' | 'allowDowntime' | 'files' | 'ownAddresses'>> {
  /** These packages have version 1, and apt offers 2. */
  readonly newer?: readonly string[];
  /** By host. */
  readonly states?: Readonly<Record<string, Partial<PackageState>>>;
  readonly software?: Readonly<Record<string, Partial<Software>>>;
  readonly health?: Partial<Health>;
}

function planOf({ spec = SPEC, newer = [], states, software, health, ...flags }: Scene): UpdatePlan {
  const observation = running(spec);
  const hosts = observation.hosts.map((host) => {
    const state = { installed: '1', available: ['2'], isConfigured: true, isHeld: false, ...states?.[host.name] };
    const packages = new Map(newer.filter((name) => host.facts.packages.has(name)).map((name) => [name, state]));
    return {
      ...host,
      software: {
        packages,
        outdated: [],
        inactive: [],
        isRebootDue: false,
        hasFreshLists: true,
        ...software?.[host.name],
      },
    };
  });
  const defaults = { programs: allPrograms(15), files: [], ownAddresses: [], reboot: false, allowDowntime: false };
  return planUpdate({ ...defaults, ...flags, spec, hosts, health: { ...healthOf(observation), ...health } });
}

const codeOf = (scene: Scene): string | undefined => refusalOf(() => planOf(scene))?.code;
const changesOf = (scene: Scene): readonly string[] =>
  titlesOf(planOf(scene), /: (re(boot|start|load)|install|if it is etcd)/);
const onAll = (state: Partial<PackageState>) => ({ n1: state, n2: state, n3: state });

describe('the plan of an update', () => {
  it('is empty without new versions', () => {
    expect(planOf({ newer: ['haproxy'], states: onAll({ available: ['0.9', '1'] }) }).stages).toEqual([]);
  });

  const reporting = (facts: Partial<KornakCapabilities>): Scene => {
    const members = healthOf(running(SPEC)).members.map(({ data, ...row }) => ({
      ...row,
      data: row.name === 'n3' && data.kornak ? { ...data, kornak: { ...data.kornak, ...facts } } : data,
    }));
    return { newer: ['postgresql-15'], health: { members } };
  };

  it.each<Partial<KornakCapabilities>>([
    { concerns: [{ kind: 'library', detail: 'postgis' }] },
    { replayStall: 'delayed' },
  ])('avoids a successor that reports %j', (facts) => {
    const steps = planOf(reporting(facts)).stages.at(-1)?.steps;
    expect(steps?.find(({ kind }) => kind === 'switchover')).toMatchObject({ candidates: ['n2'] });
  });

  it('refuses to stop the only standby that can confirm commits', () => {
    expect(() => planOf(reporting({ unfit: 'full' }))).toThrow(/commits would wait for a synchronous standby/);
  });

  it('refuses while a replica could not reconnect', () => {
    const scene = (purpose: 'replication' | 'rewind'): Scene =>
      reporting({ refusedLogins: [{ purpose, server: 'n1', user: 'u', database: 'd', cause: 'hba', detail: '' }] });
    expect(() => planOf(scene('replication'))).toThrow(/login of n3/);
    expect(codeOf(scene('rewind'))).toBeUndefined();
  });

  it('takes the primary last, and checks the cluster again just before it goes down', () => {
    const { stages } = planOf({ newer: ['postgresql-15'], reboot: true });
    expect(stages.map(({ title }) => title)).toEqual(['Download', 'Prepare', 'Update n3', 'Update n2', 'Update n1']);
    expect(stages.at(-1)?.steps.filter(({ kind }) => !kind.startsWith('wait'))).toMatchObject([
      { kind: 'checkWithout', mayLead: true },
      { kind: 'switchover', candidates: ['n2', 'n3'] },
      { kind: 'leaveSync', mayLead: false },
      { kind: 'install', packages: ['postgresql-15=2'] },
      { kind: 'checkWithout', mayLead: false, awaitsMember: true, isOutdated: true },
      { kind: 'moveEtcdLeader' },
      { kind: 'reboot' },
    ]);
  });

  it.each(['etcd-client', 'haproxy', 'pgbackrest'])('needs no switchover and closes no connection for %s', (name) => {
    const plan = planOf({ newer: [name] });
    expect([titlesOf(plan, /switch over|PostgreSQL/), plan.dropped]).toEqual([[], []]);
  });

  it('moves the virtual IP before it restarts PgBouncer, and names both kinds of connection', () => {
    expect(changesOf({ newer: ['pgbouncer'] }).slice(1, 3)).toEqual([
      `n3: restart ${UNITS.keepalived}`,
      `n3: restart ${UNITS.pgbouncer}`,
    ]);
    expect(planOf({ newer: ['pgbouncer'] }).dropped).toEqual([
      expect.stringContaining('6432'),
      expect.stringContaining('10.0.0.100'),
    ]);
  });

  it('continues with the installations and restarts that are left', () => {
    const states = { ...onAll({ installed: '2' }), n1: { installed: '2', isConfigured: false } };
    expect(changesOf({ newer: ['haproxy'], states, software: { n2: { outdated: [UNITS.haproxy] } } })).toEqual([
      `n2: reload ${UNITS.haproxy}`,
      'n1: install haproxy=2',
      `n1: reload ${UNITS.haproxy}`,
    ]);
  });

  it('says if it will reboot the machine that it runs on', () => {
    expect(planOf({ reboot: true, ownAddresses: ['10.0.0.2'] }).notes).toEqual([expect.stringContaining('n2')]);
  });

  it('reboots no host twice, and none without being asked', () => {
    const software = { n2: { isRebootDue: true } };
    expect(titlesOf(planOf({ software, reboot: true }), /: reboot/)).toEqual(['n2: reboot']);
    expect(planOf({ software })).toMatchObject({ stages: [], notes: [expect.stringContaining('n2')] });
  });
});

describe('the version of a package', () => {
  it('is the newest that all hosts can get', () => {
    const plan = planOf({ newer: ['haproxy'], states: { n2: { available: ['10', '2'] } } });
    expect(plan).toMatchObject({ versions: ['haproxy: 1 -> 2'], notes: [expect.stringContaining('haproxy 10')] });
  });

  it('is never a downgrade', () => {
    expect(codeOf({ newer: ['haproxy'], states: { n2: { installed: '3' } } })).toBe('KN0883');
  });

  it('stays on all hosts if one holds it', () => {
    expect(planOf({ newer: ['haproxy'], states: { n2: { isHeld: true } } }).stages).toEqual([]);
  });

  it("is that of Kornak's package file", () => {
    const files = [{ path: '/ops/k.deb', version: '1.5', architecture: 'amd64' }];
    expect(changesOf({ newer: ['kornak'], files })[0]).toBe('n3: install k.deb');
  });

  it.each([
    ['3.4.23-4', '3.5.16-4', undefined],
    ['3.4.23-4', '3.6.1-1', 'KN0884'],
    ['3.5.16-4', '3.6.1-1', 'KN0884'],
    ['3.5.32-1', '3.6.1-1', undefined],
    ['3.6.10-1', '3.7.0-1', 'KN0884'],
    ['3.6.11-1', '3.7.0-1', undefined],
  ])('of etcd from %s to %s gives the error %s', (installed, version, code) => {
    expect(codeOf({ newer: ['etcd-server'], states: onAll({ installed, available: [version] }) })).toBe(code);
  });

  it('is ordered as by dpkg', () => {
    const sorted = [
      '1.0~~',
      '1.0~rc1',
      '1.0',
      '1.0-1~bpo1',
      '1.0-1',
      '1.0-1+b2',
      '1.0a',
      '1.0+x',
      '1.9',
      '1.10',
      '1:0.1',
    ];
    expect(sorted.toReversed().toSorted(compareVersions)).toEqual(sorted);
    expect(compareVersions('0:1.00-0', '1.0')).toBe(0);
  });

  it("respects apt's pins", () => {
    const table = '     4 100\n        100 file:/backports ./ Packages\n     3 500\n     2 -1\n *** 1 100\n';
    const { packages } = parseSoftware(
      `\n@@installed\nhaproxy 1 hold unpacked\nlibpq5  unknown not-installed\n@@policy\nhaproxy:\n  Candidate: 3\n${table}`,
    );
    expect([...packages]).toEqual([
      ['haproxy', { installed: '1', available: ['3', '1'], isHeld: true, isConfigured: false }],
    ]);
  });

  it.each([
    ['1', []],
    ['2', ['haproxy: 1 -> 2']],
  ])('follows a phased version only if a host has it, here with %s on n3', (installed, versions) => {
    const policy = 'haproxy:\n  Candidate: 2\n     2 500 (phased 10%)\n *** 1 500\n';
    const { packages } = parseSoftware(`\n@@installed\nhaproxy 1 install installed\n@@policy\n${policy}`);
    const state = packages.get('haproxy') ?? expect.unreachable();
    const states = { n1: state, n2: state, n3: { ...state, installed } };
    expect(planOf({ newer: ['haproxy'], states }).versions).toEqual(versions);
  });
});

describe('an update is refused', () => {
  const down = healthOf(withDown(running(SPEC), 'n3'));

  it.each<[string, Partial<Health>]>([
    ['an etcd member is down', { etcd: down.etcd }],
    ['etcd has no quorum', { etcd: undefined }],
    ['a replica is down', { members: down.members }],
    ['a replica is catching up', { behind: ['n3'] }],
    ['no standby is synchronous', { members: healthOf(running(SPEC), []).members }],
    ['no node accepts writes', { primary: undefined }],
    ['the cluster is paused', { config: { pause: true } }],
    ['only one proxy has a route', { routed: ['n1'] }],
  ])('even with --allow-downtime if %s', (_, health) => {
    expect(codeOf({ reboot: true, allowDowntime: true, health })).toBe('KN0881');
  });

  const strict = { config: { synchronous_mode: true, synchronous_mode_strict: true } };
  const manual = (standbyNames: string) => ({ config: {}, primary: { standbyNames } });
  const unfit =
    'cluster: shop\netcd: {existing: {hosts: e}}\nnodes: {n1: 10.0.0.1, n2: {address: 10.0.0.2, tags: {nofailover: true}}}';

  it.each<[string, ClusterSpec, Partial<Health>]>([
    ['a single node', specOf([1]), {}],
    ['a single etcd member', specOf([1, 2, 3], 'etcd: {hosts: [n2]}'), {}],
    ['a single proxy', specOf([1, 2, 3], 'proxy: {hosts: [n2]}'), {}],
    ['a replica that cannot be promoted', decode(unfit), {}],
    ['two nodes in strict mode', TWO, strict],
    ['two required standbys', SPEC, manual('ANY 2 (*)')],
    ['one named standby', SPEC, manual('"n2"')],
  ])('without --allow-downtime for %s', (_, spec, health) => {
    expect(codeOf({ spec, health, reboot: true })).toBe('KN0882');
    expect(codeOf({ spec, health, reboot: true, allowDowntime: true })).toBeUndefined();
    expect(codeOf({ spec, health, newer: ['pgbackrest'] })).toBeUndefined();
  });

  it.each<Scene>([{ software: { n3: { inactive: [UNITS.gate] } } }, { health: { routed: ['n1', 'n2'] } }])(
    'if a host that has the new version does not work: %j',
    (fault) => {
      for (const states of [{ n3: { installed: '2' } }, onAll({ installed: '2' })])
        expect(codeOf({ ...fault, newer: ['pgbouncer'], states })).toBe('KN0888');
    },
  );

  it('but not if commits can continue', () => {
    for (const scene of [{ spec: TWO }, { health: strict }, { health: manual('ANY 1 (n1, n2, n3)') }])
      expect(codeOf({ ...scene, reboot: true })).toBeUndefined();
  });

  it('for an unknown program', () => {
    expect(refusalOf(() => selectPrograms('etcd,postgres', 15))?.code).toBe('KN0886');
  });
});
