import { describe, expect, it } from 'vitest';
import { readYaml } from '../../../src/config/yaml/yaml-file.ts';
import { yamlLines } from '../../../src/config/yaml/yaml-text.ts';
import type { JsonRecord } from '../../../src/core/basics/json-record.ts';
import { mergePatch } from '../../../src/core/settings/merge-patch.ts';
import { adoptionProblems, passwordProblems } from '../../../src/setup/adopt/checks.ts';
import { inlinedRules, ruleLines } from '../../../src/setup/adopt/access-rules.ts';
import { importedClients, importedParameters } from '../../../src/setup/adopt/import.ts';
import type { OldAgent, Server } from '../../../src/setup/adopt/inspect.ts';
import { adoptedView, type Adoption } from '../../../src/setup/adopt/observe.ts';
import { planAdoption } from '../../../src/setup/adopt/plan.ts';
import type { HostFacts } from '../../../src/setup/observe/facts.ts';
import { moveStockActions } from '../../../src/setup/plan/install-steps.ts';
import { stepsOf } from '../../../src/setup/plan/step.ts';
import { hostSetup } from '../../../src/setup/render/host-setup.ts';
import { PATHS } from '../../../src/setup/render/layout.ts';
import { createAuthority } from '../../../src/features/admin/tls/authority.ts';
import { AUTH_QUERY } from '../../../src/features/routing/pgbouncer/auth-sql.ts';
import {
  BARE,
  bareHosts,
  blueprintOf,
  refusalOf,
  running as runningCluster,
  specOf,
  titlesOf,
  withFacts,
} from './fixtures.ts';

const DIR = '/var/lib/postgresql/15/main';
const ID = '7431234567890123456';
const SLOT = { name: 'cdc', plugin: 'pgoutput', database: 'shop', isActive: true, isFailover: false, isLost: false };
const STANDBY = { name: 'walreceiver', address: '10.0.0.8', hasSlot: false };
const SERVER: Server = {
  dataDir: DIR,
  port: 5432,
  version: 15,
  owner: 'postgres',
  unit: 'postgresql@15-main.service',
  isMainProcess: true,
  debianCluster: '15/main',
  systemId: ID,
  isStandby: false,
  installUser: 'postgres',
  binDir: '/usr/lib/postgresql/15/bin',
  dataBytes: 0,
  running: { listen_addresses: '*', recovery_min_apply_delay: '0' },
  written: [['wal_level', 'logical']],
  commandLine: [],
  pendingRestart: [],
  errors: [],
  header: '',
  hba: '',
  ident: '',
  certificate: '',
  databases: ['shop'],
  staleCollations: [],
  tablespaces: [],
  slots: [SLOT],
  roles: [],
  hasUnloggedTables: false,
  files: [],
  unreadable: [],
  unwritable: [],
  walLink: '',
  standbys: [],
  locales: ['C.UTF-8'],
  agent: undefined,
};
const PATRONI: OldAgent = {
  kind: 'Patroni',
  unit: 'patroni.service',
  program: '/usr/bin/patroni',
  configPath: '/etc/patroni/config.yml',
  usesEnvironment: false,
  config: { scope: 'shop', name: 'n1', restapi: { listen: '10.0.0.1:8008' }, etcd3: { hosts: '10.0.0.9' } },
};
const SAME_ETCD = { etcd: { existing: { hosts: ['10.0.0.9'] } } };

interface Case {
  readonly server?: Partial<Server>;
  readonly file?: JsonRecord;
  readonly newNode?: Partial<HostFacts>;
  readonly oldCluster?: Adoption['oldCluster'];
  readonly authority?: string;
}

/** n1 runs the server, and n2 and n3 are new. */
function adopting({ server: changes, file = {}, newNode = {}, oldCluster, authority = '' }: Case = {}) {
  const written = {
    adopt: { system_identifier: ID },
    postgresql: { data_dir: DIR, parameters: { wal_level: 'logical' } },
  };
  const spec = specOf([1, 2, 3], yamlLines(mergePatch(written, file).value));
  const base = blueprintOf(spec, new Map([['ca.crt', authority]]));
  const seen = withFacts(withFacts(bareHosts(spec), 'n2', newNode), 'n1', {
    dataDirs: [{ path: DIR, systemId: ID, isRunning: true }],
  });
  const [host] = seen.hosts;
  if (host === undefined || spec.adopt === undefined) throw new Error('the file has nodes and an adopt section');
  const server = { ...SERVER, ...changes, running: { ...SERVER.running, ...changes?.running } };
  const old = { name: 'n1', units: [server.unit], debianCluster: '15/main', files: { config: '', hba: '', ident: '' } };
  const origin = { ...host, server, old, isHandedOver: false, icu: '72' };
  const adoption: Adoption = {
    settings: spec.adopt,
    record: { version: 1, agent: server.agent?.kind, changesStore: false, nodes: [old] },
    isResumed: false,
    isUntouched: true,
    origin,
    sources: [origin],
    oldCluster,
    locales: new Map(spec.hosts.map(({ name }) => [name, ['C.utf8']])),
  };
  const observation = adoptedView(seen, adoption, base.fixed);
  return {
    spec,
    adoption,
    base,
    codes: adoptionProblems(adoption, observation, base, '/ops').map(({ code }) => code),
    plan: () =>
      planAdoption(adoption, { observation, base: { ...base, authQuery: undefined }, packageFile: undefined }),
    fileAt: (path: string) => hostSetup(host, base).files.find((each) => each.path === path)?.content ?? '',
  };
}

function orderOf(given: Case): string {
  const { stages } = adopting(given).plan();
  return stages
    .flatMap(({ steps }) => steps)
    .map(({ kind, host }) => (kind === 'waitMember' && host.name === 'n2' ? 'clone' : kind))
    .filter((kind) => /takeOver|clone|restart|switch|waitSlots|retire/.test(kind))
    .join(' ');
}

describe('the plan of an adoption', () => {
  it('switches over only after the slots are copied, and retires the old unit last', () => {
    expect(adopting().codes).toEqual([]);
    expect(orderOf({})).toBe('takeOver clone waitSlots switchAndReturn retireOld');
  });

  it.each<Server['running']>([
    { listen_addresses: 'localhost' },
    { wal_level: 'minimal' },
    { max_wal_senders: '0' },
    { max_connections: '500' },
  ])('restarts before the clones with %o', (running) => {
    expect(orderOf({ server: { running } })).toBe('takeOver restartInPlace clone retireOld');
  });

  it.each<Case>([
    { server: { hasUnloggedTables: true } },
    { server: { slots: [{ ...SLOT, isActive: false }] } },
    { server: { slots: [{ ...SLOT, plugin: null }] } },
    { server: { slots: [{ ...SLOT, isFailover: true }] } },
    { file: { postgresql: { synchronous_mode: 'on' } } },
    { file: { adopt: { restart: 'in-place' } } },
    { server: { standbys: [STANDBY] } },
    { file: { postgresql: { parameters: { archive_mode: 'on', archive_command: 'cp %p /archive' } } } },
  ])('avoids a switchover with %j', (given) => {
    expect(orderOf(given)).toBe('takeOver clone restartInPlace retireOld');
  });

  it.each<[JsonRecord, JsonRecord]>([
    [{}, { synchronous_mode: true, kornak: { require_standby: true } }],
    [{ require_standby: false }, { synchronous_mode: true, kornak: { require_standby: false } }],
    [{ synchronous_mode: 'on', require_standby: true }, { kornak: { require_standby: true } }],
  ])('with %j, lets no commit wait for a standby until the clones stream', (postgresql, patch) => {
    const { stages, notes } = adopting({ file: { postgresql } }).plan();
    const steps = stepsOf(stages);
    expect(steps.find(({ kind }) => kind === 'takeOver')).not.toHaveProperty('config.kornak.require_standby');
    const last = steps.slice(steps.findLastIndex(({ kind }) => kind === 'waitMember'));
    expect(last.flatMap((step) => (step.kind === 'editConfig' ? [step.patch] : []))).toEqual([patch]);
    expect(last.some(({ kind }) => kind === 'permitAlone')).toBe(postgresql['require_standby'] !== false);
    expect(notes.join()).toContain('becomes synchronous once a standby streams');
  });

  it.each<Case>([
    { file: { postgresql: { synchronous_mode: 'off' } } },
    { server: { agent: PATRONI }, file: SAME_ETCD },
  ])('stays asynchronous with %j', (given) => {
    const { stages, notes } = adopting(given).plan();
    expect(JSON.stringify(stages)).not.toContain('"synchronous_mode":true');
    expect(notes.join()).not.toContain('becomes synchronous');
  });

  it('creates no cluster and no database, and moves only the empty clusters of new nodes', () => {
    const { plan, fileAt, spec } = adopting();
    expect(readYaml(fileAt(PATHS.member), '').map).not.toHaveProperty('bootstrap');
    expect(titlesOf(plan(), /create database|move Debian/).map((title) => title.slice(0, 8))).toEqual([
      'n2: move',
      'n3: move',
    ]);
    const stock = [
      { unit: SERVER.unit, ports: [5432], isRunning: false, isOn: false, use: 'it has databases or tables' },
    ];
    const facts = { ...BARE, stock, dataDirs: [{ path: DIR, systemId: '1', isRunning: false }] };
    expect(moveStockActions({ name: 'n2', address: '10.0.0.2', roles: ['database'], facts }, spec, 15)).toEqual([]);
  });

  it('gives the poolers the query that later plans expect, and creates its function', () => {
    const steps = stepsOf(adopting().plan().stages);
    const queries = JSON.stringify(steps).match(/(?<=auth_query = ).*?(?=\\n)/g);
    expect(new Set(queries)).toEqual(new Set([AUTH_QUERY]));
    expect(steps.map(({ kind }) => kind)).toContain('poolerAccess');
  });

  it("sets the poolers' password when it is resumed, although the old cluster had their function", () => {
    const { spec, adoption, base } = adopting({ server: { agent: PATRONI } });
    const observation = runningCluster(spec);
    const [host] = observation.hosts;
    const origin = { ...adoption.origin, ...host, isHandedOver: true };
    const plan = planAdoption(
      { ...adoption, origin, sources: [origin], isResumed: true, isUntouched: false },
      {
        observation,
        base: { ...base, installedPool: host?.facts.files.get(PATHS.pgbouncer)?.content },
        packageFile: undefined,
      },
    );
    const kinds = stepsOf(plan.stages).map(({ kind }) => kind);
    expect(kinds.filter((kind) => /takeOver|createDatabase|poolerAccess/.test(kind))).toEqual(['poolerAccess']);
  });

  it('names what the server has and the file lacks', () => {
    const { notes } = adopting({
      server: { written: [['archive_command', 'cp %p /a']], hba: 'host all bi 10.9.0.0/16 md5' },
    }).plan();
    expect(notes.join('\n')).toMatch(/settings of n1: archive_command[^]*host all bi/);
  });

  it.each<[string, Case]>([
    ['10.0.0.8', { server: { standbys: [STANDBY] } }],
    ['max_connections', { server: { standbys: [STANDBY], running: { max_connections: '20' } } }],
    ['retain WAL', { server: { slots: [{ ...SLOT, isActive: false }] } }],
    ['/wal/main', { server: { walLink: '/wal/main' } }],
    ['archive_cleanup_command', { server: { written: [['archive_cleanup_command', 'pg_archivecleanup /a %r']] } }],
    ['0.0.0.0/0 reject', { file: { postgresql: { pg_hba: ['host all all 0.0.0.0/0 reject'] } } }],
    [
      'all interfaces',
      {
        server: { running: { listen_addresses: '10.0.0.1,192.168.0.1' } },
        file: { adopt: { member: { postgresql: { listen: '*:5432' } } } },
      },
    ],
  ])('has a note on %s', (text, given) => {
    const others = {
      ...given,
      server: { ...given.server, written: [...SERVER.written, ...(given.server?.written ?? [])] },
    };
    expect(adopting(others).plan().notes.join()).toContain(text);
    expect(adopting().plan().notes.join()).not.toContain(text);
  });

  it('checks what the primary needs to restart, and what the new nodes need to take over', () => {
    const { stages } = adopting({
      server: { files: ['/lib/postgis.so'], tablespaces: ['/ssd'] },
      file: {
        adopt: { member: { postgresql: { parameters: { unix_socket_directories: '/var/run/postgresql,/jail' } } } },
        postgresql: {
          parameters: { shared_preload_libraries: '/lib/a', archive_mode: 'on', archive_command: '/opt/push %p' },
        },
      },
    }).plan();
    const [n1, n2] = stages
      .flatMap(({ steps }) => steps)
      .flatMap((step) => (step.kind === 'checkNeeds' ? step.needs : []));
    expect(n1).toMatchObject({ files: ['/lib/a.so'], emptyDirectories: [] });
    expect(n2?.files).toEqual(expect.arrayContaining(['/lib/a.so', '/lib/postgis.so', '/opt/push']));
    expect(n2).toMatchObject({ directories: ['/jail', '/ssd'], emptyDirectories: ['/ssd'] });
  });

  it('opens only the port of PostgreSQL to the networks in pg_hba', () => {
    const withLine = (line: string) => adopting({ file: { firewall: true, postgresql: { pg_hba: [line] } } });
    const rules = withLine('host shop bi 10.9.7.7 255.255.252.0 md5').fileAt(PATHS.firewall);
    expect(rules.match(/dport.*10\.9\..*/g)).toEqual(['dport 5432 ip saddr 10.9.4.0/22 accept']);
    expect(refusalOf(() => withLine('host all all .example.com md5'))?.code).toBe('KN0801');
  });
});

describe('the checks of an adoption', () => {
  const healthy = { members: [], config: {} };

  it.each<Case>([
    { server: { isStandby: true } },
    { server: { unreadable: [`${DIR}/postgresql.conf.bak`] } },
    {
      server: { standbys: Array.from({ length: 6 }, () => STANDBY) },
      file: { postgresql: { parameters: { max_replication_slots: 20 } } },
    },
    { file: { postgresql: { parameters: { ssl_ciphers: 'ECDHE-RSA-AES256-GCM-SHA384' } } } },
    { server: { header: '# Do not edit this file manually!' } },
    { server: { unit: 'pacemaker.service', isMainProcess: false } },
    { server: { running: { synchronous_standby_names: '*' } } },
    { server: { hba: 'host all @admins all md5' } },
    { server: { slots: [{ ...SLOT, name: 'n2' }] } },
    { file: { postgresql: { parameters: null } } },
    { file: { postgresql: { pg_hba: ['host all all 10.0.0.2/32 trust'] } } },
    { file: { databases: { shop: { owner: 'shop' } } } },
    {
      file: {
        backup: { repository: { path: '/mnt/backups' } },
        postgresql: { parameters: { archive_command: 'true' } },
      },
    },
  ])('refuses %j', (given) => {
    expect(adopting(given).codes).toEqual(['KN2404']);
  });

  it('refuses a cluster that is paused, has a further member, or would get other keys', () => {
    const codesOf = (given: Case) =>
      adopting({ server: { agent: PATRONI }, file: SAME_ETCD, oldCluster: healthy, ...given }).codes.join();
    const members = [{ name: 'n7', address: '10.0.0.7', isLeader: false, isRunning: true }];
    expect(codesOf({})).toBe('');
    expect(codesOf({ oldCluster: { ...healthy, config: { pause: true } } })).toBe('KN2404');
    expect(codesOf({ oldCluster: { ...healthy, members } })).toBe('KN2404');
    expect(codesOf({ file: {} })).toBe('KN2404');
    expect(codesOf({ file: { ...SAME_ETCD, adopt: { member: { namespace: '/db' } } } })).toBe('KN2404');
  });

  it('refuses a node that would sort text differently', () => {
    expect(adopting({ newNode: { packages: new Map([['libc6', '2.41-12']]) } }).codes).toEqual(['KN2407']);
    expect(adopting({ server: { locales: ['de_DE.UTF-8'] } }).codes).toEqual(['KN2407', 'KN2407']);
  });

  it('replaces a certificate only under the same CA, or on request', async () => {
    const server = { certificate: (await createAuthority('own', new Date())).certificate };
    expect(adopting({ server }).codes).toEqual(['KN2408']);
    expect(adopting({ server, authority: server.certificate }).codes).toEqual([]);
    expect(adopting({ server, file: { adopt: { replace_certificate: true } } }).codes).toEqual([]);
  });

  it('accepts the default list of ciphers', () => {
    expect(
      adopting({ file: { postgresql: { parameters: { ssl_ciphers: 'HIGH:MEDIUM:+3DES:!aNULL' } } } }).codes,
    ).toEqual([]);
  });

  it("needs the password of an existing pooler's role, unless it installs no pooler", () => {
    const server = { roles: [{ name: 'kornak_pgbouncer', verifier: `md5${'0'.repeat(32)}`, isUsable: true }] };
    expect(adopting({ server }).codes).toEqual(['KN2406']);
    expect(adopting({ server, file: { proxy: { hosts: [] } } }).codes).toEqual([]);
  });

  it('verifies an MD5 password', () => {
    const roles = [{ name: 'postgres', verifier: 'md53175bce1d3201d16594cebf9d7eb3f9d', isUsable: true }];
    const count = (password: string) =>
      [...passwordProblems({ ...SERVER, roles }, new Map([['superuser.password', password]]), '')].length;
    expect(['postgres\n', 'other', ''].map(count)).toEqual([0, 1, 1]);
  });
});

describe('the import', () => {
  it('takes the last value of each setting, and omits what a member cannot have', () => {
    const written: Server['written'] = [
      ['work_mem', '1MB'],
      ['Work_Mem', '2MB'],
      ['wal_level', 'minimal'],
      ['archive_mode', 'off'],
      ['port', '1'],
      ['max_connections', '50'],
    ];
    const server = { ...SERVER, written, commandLine: ['max_connections'], running: { max_connections: '300' } };
    expect(importedParameters(server)).toEqual({ work_mem: '2MB', max_connections: '300' });
  });

  it('omits settings that have no effect now, and would get one', () => {
    const written: Server['written'] = [
      ['archive_cleanup_command', 'pg_archivecleanup /archive %r'],
      ['restore_command', 'cp /old/%f %p'],
      ['ssl_crl_file', 'gone.crl'],
      ['archive_mode', 'false'],
    ];
    expect(importedParameters({ ...SERVER, written, running: { ssl: 'off' } })).toEqual({});
  });

  it('does not let a network avoid its client certificates through the proxies', () => {
    expect(importedClients(['hostssl all all 10.1.0.0/24 md5 clientcert=verify-full'])).toEqual([]);
  });

  it('joins continued rules, and keeps quoted text', () => {
    expect(ruleLines('# "a\r\nhost\t"a  #b" \\\r\n all all md5 # c\r\n')).toEqual(['host "a  #b" all all md5']);
  });

  it('allows only networks that could already log in as anyone', () => {
    const rules = [
      'all all 127.0.0.1/32 trust',
      'all all 10.1.0.5/24 md5',
      'shop app 10.2.0.0/24 md5',
      'all all 10.3.0.1/32 reject',
      'all all 10.3.0.0/24 md5',
    ];
    expect(importedClients(rules.map((rule) => `host ${rule}`))).toEqual(['10.1.0.0/24']);
  });
});

describe('files that pg_hba.conf includes', () => {
  const files = new Map([
    ['/etc/pg/admins', 'ann, "bob b" # staff\n@lists/more\n'],
    ['/etc/pg/lists/more', '+ops'],
    ['/etc/pg/hba.d/b.conf', 'local b @../admins peer'],
    ['/etc/pg/hba.d/a.conf', 'local a all reject'],
    ['/etc/pg/loop', 'include loop'],
  ]);
  const inlined = (text: string) =>
    inlinedRules(text, '/etc/pg/pg_hba.conf', {
      read: (path) => Promise.resolve(files.get(path)),
      list: () => Promise.resolve(['b.conf', '.c.conf', 'a.conf', 'a.conf~']),
    });

  it('are written out in their order', async () => {
    expect(await inlined('include_if_exists none\ninclude_dir "hba.d"\nlocal c x@y,"@admins" peer')).toEqual([
      'local a all reject',
      'local b ann,"bob b",+ops peer',
      'local c x@y,"@admins" peer',
    ]);
  });

  it.each(['include none', 'include loop', 'local all @none peer'])('are refused in "%s"', async (line) => {
    expect(adopting({ server: { hba: (await inlined(line)).join('\n') } }).codes).toEqual(['KN2404']);
  });
});
