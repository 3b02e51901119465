import { mkdir, mkdtemp, rm, utimes, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { openWindow, WINDOW_PATHS, windowFacts } from '../../../src/features/health/facts/window.ts';
import { WINDOW_SETTINGS, windowFiles } from '../../../src/setup/render/window-files.ts';
import { type Machine, unplannedChange, withExtensions } from '../../../src/setup/update/machine.ts';
import { parseMachine, parseSoftware } from '../../../src/setup/update/observe.ts';
import { allPrograms } from '../../../src/setup/update/packages.ts';
import { planUpdate } from '../../../src/setup/update/plan.ts';
import { roundSummary } from '../../../src/setup/window/round.ts';
import { limitVersions, missingVersion, versionsAfter } from '../../../src/setup/window/versions.ts';
import { blueprintOf, planFor, refusalOf, running, specOf, titlesOf, withFacts } from './fixtures.ts';
import { healthOf } from './health.ts';

const withWindow = (keys: string) => specOf([1, 2, 3], `updates: {${keys}}`);
const filesOf = (keys: string) => windowFiles(blueprintOf(withWindow(keys)));
const settingsOf = (keys: string) => WINDOW_SETTINGS.parse(JSON.parse(filesOf(keys)[0]?.content ?? ''));

const LOADED = `init.scope /usr/lib/libcrypto.so.3
ssh.service /usr/sbin/sshd
kornak.service /usr/lib/libxml2.so.2
kornak-pgbouncer.service /usr/lib/libevent.so.7`;
const OWNERS = `libssl3:amd64: /usr/lib/libcrypto.so.3
openssh-server: /usr/sbin/sshd
libxml2:amd64: /lib/libxml2.so.2
libevent:amd64: /usr/lib/libevent.so.7`;

/** Each package has its installed version, and then those that apt offers, oldest first. */
function machineWith(versions: Readonly<Record<string, string>>, more: Readonly<Record<string, string>> = {}): Machine {
  const each = (line: (name: string, all: readonly string[]) => string): string =>
    Object.entries(versions)
      .map(([name, text]) => line(name, text.split(' ')))
      .join('\n');
  const sections = {
    installed: each((name, all) => `${name} ${all[0]} install installed`),
    upgrade: each((name, all) => (all.length > 1 ? `Inst ${name} [${all[0]}] (${all.at(-1)} Debian [amd64])` : '')),
    policy: each(
      (name, all) => `${name}:\n  Candidate: ${all.at(-1)}\n${all.map((one) => `     ${one} 500\n`).join('')}`,
    ),
    loaded: LOADED,
    owners: OWNERS,
    boot: '',
    free: '',
    reboot: '',
    error: '',
  };
  return parseMachine(
    Object.entries(sections).reduce((all, [name, text]) => `${all}\n@@${name}\n${text}\n${more[name] ?? ''}`, ''),
  );
}

/** What happens on the primary. */
function changesFor(machine: Machine, updating?: string): string {
  const spec = specOf([1, 2, 3]);
  const { hosts } = running(spec);
  const plan = planUpdate({
    spec,
    hosts: hosts.map((host) => ({ ...host, machine, software: { ...parseSoftware(''), packages: machine.packages } })),
    health: { ...healthOf(running(spec)), updating },
    programs: withExtensions(allPrograms(15), [...machine.packages.keys()], 15),
    files: [],
    ownAddresses: [],
    reboot: false,
    allowDowntime: false,
  });
  return titlesOf(plan, /^n1: (re(boot|start|load)|install|.*switch over)/)
    .map((title) => /switch|install|reboot|kornak[\w-]*/.exec(title)?.[0])
    .join(' ');
}

describe('an update of all packages', () => {
  it.each([
    ['vim', 'install'],
    ['openssh-server', 'install'],
    ['libevent', 'install kornak-pgbouncer'],
    ['libxml2', 'switch install kornak'],
    ['postgresql-15-cron', 'switch install kornak'],
    ['postgresql-14-cron', 'install'],
    ['libssl3', 'switch install reboot'],
    ['linux-image-amd64', 'switch install reboot'],
  ])('restarts only what uses %s', (name, changes) => {
    expect(changesFor(machineWith({ [name]: '1 2' }))).toBe(changes);
  });

  it('finishes what was installed earlier', () => {
    expect(changesFor(machineWith({}))).toBe('');
    expect(changesFor(machineWith({}, { reboot: '/run/reboot-required' }))).toBe('switch reboot');
    expect(changesFor(machineWith({}, { loaded: 'kornak.service /usr/lib/a.so (deleted)' }))).toBe('switch kornak');
    expect(changesFor(machineWith({}, { installed: 'vim 2 install half-configured' }))).toBe('install');
  });

  it('refuses another release, a full disk and a broken apt', () => {
    const kernel = { upgrade: 'Inst linux-image-6.1.0-9 (1 Debian)' };
    for (const machine of [
      machineWith({ 'base-files': '12.4+deb12u5 13.8' }),
      machineWith({ libc6: '2.36-9 2.41-1' }),
      machineWith({ vim: '1 2' }, { free: '9000000000\n1000' }),
      machineWith({}, { error: 'E: Unmet dependencies' }),
    ])
      expect(refusalOf(() => changesFor(machine))?.code).toBe('KN2950');
    const usual = { 'base-files': '12.4 12.5', libc6: '2.36-9 2.36-9+deb12u1' };
    expect(machineWith(usual, { ...kernel, boot: '90\n8\n30' }).obstacle).toBeUndefined();
  });

  it.each<Record<string, string>>([{ boot: '50\n8\n30' }, { free: '1500000000' }])(
    'leaves out only the kernel with %j',
    (space) => {
      const machine = machineWith(
        { 'linux-image-amd64': '1 2', vim: '1 2' },
        { upgrade: 'Inst linux-image-9 (2 D)', ...space },
      );
      expect([[...machine.upgrades.keys()], machine.omission]).toEqual([
        ['vim'],
        expect.stringContaining('autoremove'),
      ]);
    },
  );

  it('refuses during a turn of the window', () => {
    expect(refusalOf(() => changesFor(machineWith({ vim: '1 2' }), 'n3'))?.code).toBe('KN0881');
  });

  it('brings no other major version, and removes nothing', () => {
    const server = 'Inst postgresql-18 (18.1 PGDG)';
    const { upgrades } = machineWith({ postgresql: '15 18', 'postgresql-common': '1 2' }, { upgrade: server });
    expect([...upgrades.keys()]).toEqual(['postgresql-common']);
    for (const line of [server, 'Remv b [1]', 'Inst b [1] (2 Debian)'])
      expect(unplannedChange(line, ['a=2'])).toBeDefined();
    expect(unplannedChange('Inst a [1] (2 D) []\nInst a:i386 [1] (2 D)\nInst new (1 D)', ['a=2'])).toBeUndefined();
  });
});

describe('the versions of a window', () => {
  const machine = machineWith({ a: '2 3 4', haproxy: '1 3', 'etcd-server': '3.4.1 3.4.2 3.5.0' });
  const chosen = (fixed?: Record<string, string>) => Object.fromEntries(limitVersions(machine, fixed).upgrades);

  it("are apt's on the first node, within etcd's minor version", () => {
    expect(chosen()).toEqual({ a: '4', haproxy: '3', 'etcd-server': '3.4.2' });
  });

  it('follow the first node, but never downwards', () => {
    expect(['3', '2', '1'].map((a) => chosen({ a })['a'])).toEqual(['3', undefined, undefined]);
    const missing = (haproxy: string) => missingVersion(machine, allPrograms(15), { haproxy });
    expect(['2', '4', '3', '3+b1', '0'].map((version) => missing(version) !== undefined)).toEqual([
      true,
      true,
      false,
      false,
      false,
    ]);
  });

  it.each<[string, Record<string, string>]>([
    ['apt does not offer', {}],
    ['apt keeps it back', { policy: 'haproxy:\n  Candidate: 2\n     2 500' }],
    ['Unmet dependencies', { installed: 'haproxy 1 install unpacked', error: 'E: Unmet dependencies' }],
  ])('that a node cannot reach are explained: %s', (cause, sections) => {
    const behind = machineWith({}, { installed: 'haproxy 1 install installed', ...sections });
    expect(missingVersion(behind, allPrograms(15), { haproxy: '2' })).toContain(cause);
  });

  it('are reported only for the nodes that have installed them', () => {
    const reportOf = (...packages: string[]) =>
      ({ version: 1, round: 'r', release: 'd', state: 'updated', packages, packageCount: packages.length }) as const;
    const state = { version: 1, isClosed: true, report: reportOf('vim 2') } as const;
    const reports = new Map(Object.entries({ n2: reportOf('libc6 2', 'vim 2'), n3: reportOf('vim 2') }));
    expect(roundSummary({ name: 'n1', hosts: specOf([1, 2, 3]).hosts, state, reports })).toContain(
      'updated n1, n2, n3 (vim 2; on n2: libc6 2);',
    );
  });

  it("limit only the cluster's programs if the first node holds a package or is behind", () => {
    const first = machineWith({ a: '1', b: '1 2', haproxy: '1' }, { installed: 'c 1 hold installed' });
    expect(versionsAfter(first, ['b=2'], allPrograms(15), false)).toEqual({ a: '1', b: '2', haproxy: '1' });
    expect(versionsAfter(first, ['b=2'], allPrograms(15), true)).toEqual({ b: '2', haproxy: '1' });
  });

  it('take no name and no version from etcd', () => {
    expect(chosen({ a: '9 ./other.deb', other: '1', 'etcd-server': '3.5.0' })).toEqual(chosen());
  });
});

describe('the window in the cluster file', () => {
  it('is off by default, and otherwise has only files of root', () => {
    expect([filesOf(''), filesOf('window: off')]).toEqual([[], []]);
    expect(filesOf('window: daily 5:00').map(({ owner }) => owner)).toEqual(['root', 'root', 'root']);
  });

  it.each(['Wednesday', '05:00', 'Wed 24:00', 'We 05:00', 'Wed 5pm', 'true', 'Wed 05:00, accept_loss: all'])(
    'refuses %s',
    (text) => {
      expect(() => withWindow(`window: ${text}`)).toThrow(/updates\./);
    },
  );

  it.each([
    ['Wednesdays at 05:00', '2026-11-25T05:00'],
    ['"Sun, Thu 23:30"', '2026-11-29T23:30'],
    ['daily 05:00, time_zone: Europe/Berlin', '2026-07-01T03:00'],
    ['Sat 05:00, time_zone: Asia/Kolkata', '2026-11-27T23:30'],
  ])('opens %s at %s UTC, when its timer fires', (text, start) => {
    const settings = settingsOf(`window: ${text}`);
    const startMs = Date.parse(`${start}Z`);
    const open = [-1, 0, 7_199_000, 7_200_000].map((ms) => openWindow(settings, startMs + ms)?.slice(0, 16));
    expect(open).toEqual([undefined, start, start, undefined]);
    expect(filesOf(`window: ${text}`)[2]?.content).toContain(`OnCalendar=*:${start.slice(-2)} UTC`);
  });

  it('counts the windows that ended without a success', async () => {
    const root = await mkdtemp(join(tmpdir(), 'kornak-window-'));
    onTestFinished(() => rm(root, { recursive: true }));
    const write = async (path: string, value: object): Promise<void> => {
      await mkdir(dirname(root + path), { recursive: true });
      await writeFile(root + path, JSON.stringify(value));
      await utimes(root + path, 0, new Date('2026-11-01'));
    };
    const missed = async () => (await windowFacts(Date.parse('2026-11-25T06:00Z'), root))?.missed;
    expect(await missed()).toBeUndefined();
    await write(WINDOW_PATHS.settings, settingsOf('window: Wed 05:00'));
    expect(await missed()).toBe(3);
    const report = { version: 1, round: '', release: '', state: 'current' };
    await write(WINDOW_PATHS.state, {
      version: 1,
      report,
      isClosed: true,
      completedMs: Date.parse('2026-11-18T05:10Z'),
    });
    expect(await missed()).toBe(0);
  });

  it('makes a plan name the hosts that it skips, and those that reboot by themselves', () => {
    const spec = specOf([1, 2, 3], 'updates: {window: Wed 05:00}\nproxy: {hosts: {p: 10.0.0.9}}');
    const notes = planFor(spec, withFacts(running(spec), 'n2', { rebootsUnattended: true })).notes.join('\n');
    expect(notes).toMatch(/n2.*Automatic-Reboot/);
    expect(notes).toContain('skips p,');
    const single = specOf([1], 'updates: {window: Wed 05:00}');
    expect(planFor(single, running(single)).notes.join()).toContain('skips n1 ');
  });
});
