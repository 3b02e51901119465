import { describe, expect, it } from 'vitest';
import { quorumRisk } from '../../../src/setup/plan/etcd-quorum.ts';
import { planId, planLines } from '../../../src/setup/plan/plan-text.ts';
import { PATHS, UNITS } from '../../../src/setup/render/layout.ts';
import {
  BARE,
  bareHosts,
  decode,
  planFor,
  refusalOf,
  running,
  specOf,
  titlesOf,
  withDown,
  withFacts,
} from './fixtures.ts';

const THREE = specOf([1, 2, 3]);
const OWN_ETCD = 'etcd: {hosts: {e1: 10.0.1.1, e2: 10.0.1.2, e3: 10.0.1.3}}';
const MEMBERSHIP = /join|from etcd|switch over|stops PostgreSQL/;

describe('a plan for a new cluster', () => {
  it('installs, and starts etcd on all hosts before any agent', () => {
    const plan = planFor(THREE, bareHosts(THREE));
    expect(plan.stages.map(({ title, isParallel }) => [title, isParallel])).toEqual([
      ['Install packages', true],
      ['Start etcd', true],
      ['Start the cluster', true],
      ['Create databases and users', false],
    ]);
    expect(titlesOf(plan, /^n1: install/)).toEqual([
      'n1: install postgresql-15, pgbackrest, etcd-server, etcd-client, haproxy, pgbouncer, nftables, kornak.deb',
    ]);
    expect(titlesOf(plan, /^n1: .*unused/)).toHaveLength(4);
  });

  it('checks the names of the parameters once PostgreSQL is installed, before anything starts', () => {
    const spec = specOf([1], 'postgresql: {parameters: {shared_bufers: 1GB}}');
    const [install] = planFor(spec, bareHosts(spec)).stages;
    expect(install?.steps.at(0)?.kind).toBe('install');
    expect(install?.steps.at(-1)?.kind).toBe('checkParameters');
    expect(titlesOf(planFor(THREE, bareHosts(THREE)), /check/)).toEqual([]);
    expect(titlesOf(planFor(spec, running(spec)))).toEqual([]);
  });

  it('gives the backup directory to postgres on new nodes only', () => {
    const spec = specOf([1], 'backup: {repository: {path: /mnt/backups}}');
    expect(titlesOf(planFor(spec, bareHosts(spec)), /give \/mnt\/backups to postgres/)).toHaveLength(1);
    expect(titlesOf(planFor(spec, running(spec)))).toEqual([]);
  });

  it('adds a second repository without a restart', () => {
    const before = specOf([1], 'backup: {repository: {path: /mnt/backups}}');
    const spec = specOf([1], 'backup: {repository: {path: /mnt/backups}, second: {repository: {path: /mnt/b}}}');
    expect(titlesOf(planFor(spec, running(before, spec)), /give|restart/)).toEqual([
      expect.stringContaining('give /mnt/b to postgres'),
    ]);
  });

  it('installs no etcd if one exists', () => {
    const spec = specOf([1, 2], 'etcd: {existing: {hosts: [etcd.example.com]}}');
    expect(titlesOf(planFor(spec, bareHosts(spec)), /etcd/)).toEqual([]);
  });

  it('prepares a data directory outside the home of postgres, once', () => {
    const spec = specOf([1], 'postgresql: {data_dir: /data/shop}');
    expect(titlesOf(planFor(spec, bareHosts(spec)), /\/data/)).toEqual([
      'n1: let postgres create /data/shop and /data/shop.kornak',
    ]);
    expect(titlesOf(planFor(spec, running(spec)))).toEqual([]);
  });

  it('refuses to overwrite a file that setup did not write', () => {
    const files = new Map([[PATHS.member, { content: 'scope: mine', sha256: '', owner: 'root', mode: 0o600 }]]);
    expect(refusalOf(() => planFor(THREE, withFacts(bareHosts(THREE), 'n2', { files })))?.code).toBe('KN0823');
  });

  it('has an id that depends on the changes, and not on generated secrets', () => {
    const idOf = (more: string, password: string): string =>
      planId(planFor(specOf([1], more), bareHosts(specOf([1])), new Map([['superuser.password', password]])));
    expect(idOf('', 'a')).toBe(idOf('', 'b'));
    expect(idOf('', 'a')).not.toBe(idOf('postgresql: {parameters: {work_mem: 1MB}}', 'a'));
  });

  it('with --local, waits for no other host', () => {
    const all = bareHosts(THREE);
    const plan = planFor(THREE, { ...all, hosts: all.hosts.slice(1, 2) });
    expect(titlesOf(plan, /^n[13]|wait|database/)).toEqual([]);
    expect(titlesOf(plan, /join/)).toEqual(['n2: join or create etcd, and start kornak-etcd.service']);
    expect(plan.isComplete).toBe(false);
  });
});

describe('a plan for a running cluster', () => {
  it('is empty if nothing has changed', () => {
    expect(planFor(THREE, running(THREE))).toEqual({ stages: [], notes: [], isComplete: true });
  });

  it('finishes a reload that an interrupted run left pending', () => {
    const observation = withFacts(running(THREE), 'n2', { pending: [`${UNITS.haproxy}.reload`] });
    expect(titlesOf(planFor(THREE, observation))).toEqual(['n2: reload kornak-haproxy.service']);
  });

  it('restarts PostgreSQL only for a parameter that needs it', () => {
    const restarts = (parameters: string): readonly string[] => {
      const spec = specOf([1, 2, 3], `postgresql: {parameters: {${parameters}}}`);
      return titlesOf(planFor(spec, running(THREE, spec)), /dynamic|restart/);
    };
    expect(restarts('work_mem: 1MB')).toEqual(['n1: change the dynamic configuration']);
    expect(restarts('max_connections: 300')[1]).toMatch(/one node at a time.* max_connections$/);
  });

  it('removes a parameter that left the file, and keeps what an operator changed', () => {
    const observation = running(specOf([1, 2, 3], 'postgresql: {parameters: {jit: off}}'), THREE);
    const config = { ...observation.cluster?.config, synchronous_mode: false };
    const { stages } = planFor(THREE, {
      ...observation,
      cluster: observation.cluster && { ...observation.cluster, config },
    });
    const patches = stages
      .flatMap(({ steps }) => steps)
      .flatMap((step) => (step.kind === 'editConfig' ? [step.patch] : []));
    expect(patches).toEqual([{ postgresql: { parameters: { jit: null } } }]);
  });

  it('turns synchronous replication on when a single node gets replicas', () => {
    expect(planLines(planFor(THREE, running(specOf([1]), THREE)), false).join('\n')).toMatch(
      /^ *\+synchronous_mode: quorum$/m,
    );
  });

  it('shows neither the old nor the new value of a secret', () => {
    const spec = specOf([1], 'alerts: {channels: [{webhook: {url: {secret: hook}}}]}');
    const plan = planFor(
      spec,
      running(spec, spec, new Map([['hook', 'https://old']])),
      new Map([['hook', 'https://new']]),
    );
    expect(planLines(plan, true).join('\n')).toContain('change /etc/kornak/kornak.yml (a secret or a comment)');
    expect(planLines(plan, true).join('\n')).not.toMatch(/https:..(old|new)/);
  });

  it('hides a secret under any key', () => {
    const spec = specOf([1], 'backup: {repository: {s3: {bucket: {secret: bucket}, region: eu, key_type: auto}}}');
    const plan = planFor(spec, running(specOf([1]), spec), new Map([['bucket', 'private-bucket']]));
    expect(planLines(plan, true).join('\n')).toMatch(/bucket: .\*\*\*/);
    expect(planLines(plan, true).join('\n')).not.toContain('private-bucket');
  });

  it('clears the key, the alerts and the slot of a removed node', () => {
    const spec = specOf([1, 2, 4]);
    expect(titlesOf(planFor(spec, running(THREE, spec)), /member key|alerts|slots/)).toEqual([
      'n1: delete the member key of n3',
      'n1: stop expecting n3 in the alerts',
      expect.stringMatching(/^n1: drop the replication slots of n3,/),
    ]);
  });

  it('adds a fourth node one host at a time, and leaves etcd alone', () => {
    const spec = specOf([1, 2, 3, 4]);
    const plan = planFor(spec, running(THREE, spec));
    expect(plan.stages.some(({ isParallel }) => isParallel)).toBe(false);
    expect(titlesOf(plan, /etcd|restart/)).toEqual([]);
    expect(titlesOf(plan, /kornak.service/).at(-1)).toBe('n4: enable and start kornak.service');
  });

  it('adds a replacement before it removes the primary', () => {
    const spec = specOf([2, 3, 4]);
    expect(titlesOf(planFor(spec, running(THREE, spec)), MEMBERSHIP)).toEqual([
      'n4: join etcd, and start kornak-etcd.service',
      'n1: if it is the primary, switch over to n2 or n3 or n4',
      'n1: stop and disable kornak.service, which stops PostgreSQL',
      'n2: remove n1 (10.0.0.1) from etcd',
    ]);
  });

  it('removes a dead member from etcd before it adds the replacement', () => {
    const spec = specOf([1, 2, 4]);
    expect(titlesOf(planFor(spec, withDown(running(THREE, spec), 'n3')), MEMBERSHIP)).toEqual([
      'n1: remove n3 (10.0.0.3) from etcd',
      'n4: join etcd, and start kornak-etcd.service',
    ]);
  });

  it('gives a reinstalled machine a new identity in etcd', () => {
    expect(titlesOf(planFor(THREE, withFacts(withDown(running(THREE), 'n3'), 'n3', BARE)), MEMBERSHIP)).toEqual([
      'n1: remove n3 (10.0.0.3) from etcd',
      'n3: join etcd, and start kornak-etcd.service',
    ]);
  });

  it('stops a node before another machine takes its name', () => {
    const spec = decode('cluster: shop\nnodes: {n1: 10.0.0.1, n2: 10.0.0.2, n3: 10.0.0.9}');
    expect(titlesOf(planFor(spec, running(THREE, spec)), MEMBERSHIP)).toEqual([
      'n3: stop and disable kornak.service, which stops PostgreSQL',
      'n1: remove n3 (10.0.0.3) from etcd',
      'n3: join etcd, and start kornak-etcd.service',
    ]);
  });

  it('moves all of etcd, and restarts the agents between the joins and the removals', () => {
    const spec = specOf([1, 2, 3], OWN_ETCD);
    const verbs = titlesOf(planFor(spec, running(THREE, spec)), /join|from etcd|restart kornak.service/).map(
      (title) => title.split(' ')[1],
    );
    expect(verbs.join(' ')).toBe('join join join restart restart restart remove remove remove');
  });

  it.each([
    ['leaves the cluster', ''],
    ['stays only for etcd', 'etcd: {hosts: {n1: 10.0.0.1, n2: 10.0.0.2, n3: 10.0.0.3}}'],
  ])('keeps the tags of a node that %s until it has stopped', (_, more) => {
    const before = decode(
      'cluster: shop\nnodes: {n1: 10.0.0.1, n2: 10.0.0.2, n3: {address: 10.0.0.3, tags: {nofailover: true}}}',
    );
    const spec = specOf([1, 2, 4], more);
    const written = planFor(spec, running(before, spec))
      .stages.flatMap(({ steps }) => steps)
      .flatMap((step) => (step.kind === 'files' && step.host.name === 'n3' ? step.changes : []))
      .flatMap(({ path, after }) => (path === PATHS.member && after !== undefined ? [after.content] : []));
    expect(written).toEqual([expect.stringContaining('nofailover: true')]);
  });

  it('moves the primary to a new address after the replicas, and switches over to a node that stays', () => {
    const spec = decode(`cluster: shop\nnodes: {n1: 10.0.2.1, n2: 10.0.2.2, n3: 10.0.0.3}\n${OWN_ETCD}`);
    expect(titlesOf(planFor(spec, running(specOf([1, 2, 3], OWN_ETCD), spec)), MEMBERSHIP)).toEqual([
      'n2: stop and disable kornak.service, which stops PostgreSQL',
      'n1: if it is the primary, switch over to n3',
      'n1: stop and disable kornak.service, which stops PostgreSQL',
    ]);
  });

  it('hides a password inside a line of text', () => {
    const withPassword = (password: string) =>
      specOf(
        [1],
        `postgresql: {pg_hba: [hostssl all all all ldap ldapserver=dir ldapbindpasswd=${password} ldapbasedn=x]}`,
      );
    const spec = withPassword('hunter2');
    for (const observation of [bareHosts(spec), running(specOf([1]), spec), running(withPassword('hunter1'), spec)]) {
      const text = planLines(planFor(spec, observation), true).join('\n');
      expect(text).toMatch(/ldapbindpasswd=\*\*\* ldapbasedn=x|kornak.yml \(a secret or a comment\)/);
      expect(text).not.toContain('hunter');
    }
  });
});

describe('a plan is refused', () => {
  const REPLACED = specOf([1, 2, 4]);

  it('if etcd has a member down while another is replaced', () => {
    expect(refusalOf(() => planFor(REPLACED, withDown(running(THREE, REPLACED), 'n2')))?.code).toBe('KN0830');
  });

  it('if etcd has no quorum and its members would change', () => {
    expect(refusalOf(() => planFor(REPLACED, { ...running(THREE, REPLACED), etcd: undefined }))?.code).toBe('KN0831');
  });

  it('if --local would give a node with data a new, empty etcd', () => {
    const { hosts, ...seen } = withFacts(running(THREE), 'n2', { hasEtcdData: false, services: new Map() });
    const observation = { ...seen, hosts: hosts.slice(1, 2), etcd: undefined, cluster: undefined };
    expect(refusalOf(() => planFor(THREE, observation))?.code).toBe('KN0831');
  });

  it('if a node would leave while there is no primary', () => {
    const spec = specOf([2, 3, 4]);
    expect(refusalOf(() => planFor(spec, withDown(running(THREE, spec), 'n1')))?.code).toBe('KN0833');
  });

  it('if the only node is unreachable and would be replaced by an empty one', () => {
    const gone = withDown(running(specOf([1]), specOf([2])), 'n1');
    expect(refusalOf(() => planFor(specOf([2]), { ...gone, etcd: undefined, cluster: undefined }))?.code).toBe(
      'KN0833',
    );
  });

  it('if the only node would have to stop before its replacement starts', () => {
    const spec = decode('cluster: shop\nnodes: {n1: 10.0.0.9}');
    expect(refusalOf(() => planFor(spec, running(specOf([1]), spec)))?.code).toBe('KN0833');
  });

  it('if a leaving node cannot be reached but still runs', () => {
    const observation = running(THREE, REPLACED);
    const leaving = observation.leaving.map((host) => ({ ...host, facts: undefined }));
    expect(refusalOf(() => planFor(REPLACED, { ...observation, leaving }))?.code).toBe('KN0834');
  });

  it.each([OWN_ETCD, 'etcd: {existing: {hosts: [etcd.example.com]}}'])(
    'if every node gets a new address, with %s',
    (etcd) => {
      const spec = decode(`cluster: shop\nnodes: {n1: 10.0.2.1, n2: 10.0.2.2, n3: 10.0.2.3}\n${etcd}`);
      expect(refusalOf(() => planFor(spec, running(specOf([1, 2, 3], etcd), spec)))?.code).toBe('KN0833');
    },
  );

  it('if a new node would share a replication slot with the one that it replaces', () => {
    const spec = decode('cluster: shop\nnodes: {n1: 10.0.0.1, n2: 10.0.0.2, N3: 10.0.0.9}');
    expect(refusalOf(() => planFor(spec, running(THREE, spec)))?.code).toBe('KN0839');
  });

  it.each([
    [['app_ro'], 'REVOKE "app_ro" FROM "bob";'],
    [['app_owner'], 'REVOKE "app_owner" FROM "bob"; ALTER ROLE "bob" IN DATABASE "app" RESET role;'],
    [['other_ro'], undefined],
    [[], undefined],
  ])('only if a user has other access to the same database: %j', (groups, sql) => {
    const spec = specOf([1, 2, 3], 'users: {bob: {database: app, access: read-write}}');
    const { cluster, ...seen } = running(spec);
    const catalog = { roles: { app: ['app_owner'], bob: groups }, databases: ['app'], hasPoolerAccess: true };
    const problem = refusalOf(() => planFor(spec, { ...seen, cluster: cluster && { ...cluster, catalog } }));
    expect(problem?.code).toBe(sql && 'KN0845');
    expect(problem?.hint.match(/REVOKE.*;/)?.[0]).toBe(sql);
  });
});

describe("etcd's quorum", () => {
  // Each letter is a member: healthy, down or a learner. The change concerns the first.
  it.each([
    ['hhh', 'remove', true],
    ['dhh', 'remove', true],
    ['hhd', 'remove', false],
    ['hhhd', 'remove', true],
    ['hh', 'remove', true],
    ['h', 'remove', false],
    ['lhd', 'remove', true],
    ['hhh', 'restart', true],
    ['hhd', 'restart', false],
    ['hh', 'restart', false],
    ['h', 'restart', true],
    ['lhhh', 'add', true],
    ['lhhd', 'add', false],
  ] as const)('with members %s, %s is safe: %s', (letters, change, isSafe) => {
    const members = letters.split('').map((letter, index) => {
      const id = String(index);
      return { id, name: id, address: id, isLearner: letter === 'l', hasStarted: true, isHealthy: letter === 'h' };
    });
    expect(quorumRisk(members, change, '0') === undefined).toBe(isSafe);
  });
});
