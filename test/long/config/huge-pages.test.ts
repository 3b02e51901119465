// The trial of settings with huge_pages=on. PostgreSQL is real, and files stand in for the kernel's counts in /proc and /sys.
import { mkdir, mkdtemp, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { SettingMap } from '../../../src/core/settings/read-settings.ts';
import type { TrialLine } from '../../../src/core/config-change/settings-trial.ts';
import { findMemberBinaries } from '../../../src/postgres/access/programs/binaries.ts';
import { tryStart } from '../../../src/postgres/jobs/trial/try-start.ts';
import { deadlineIn } from '../../../src/system/deadline.ts';
import { PostgresBench, type PostgresMember, SETTINGS } from '../../support/postgres-member.ts';
import { binDirOf, describeVersions, SUPPORTED_VERSIONS } from '../../support/postgres-versions.ts';

interface Host {
  /** The pages of 2 MB that are reserved. Without it, the kernel reports no pools. */
  readonly pages?: number;
  /** Those that the running server has mapped, and those that other programs have. It has touched half of its own. */
  readonly held?: number;
  readonly others?: number;
  readonly overcommit?: number;
  readonly gigabytePages?: number;
  readonly hidesServer?: true;
}

const FROM_DEBIAN = [15, 19];
const ON = { huge_pages: 'on' };
const OFF = { huge_pages: 'off' };

function kernelFiles(host: Host, pid: number): Readonly<Record<string, string>> {
  const { pages, held = 0, others = 0, overcommit = 0, gigabytePages = 0 } = host;
  const free = (pages ?? 0) - others - held / 2;
  const pool = (kB: number, counts: Record<string, number>) =>
    Object.entries({ resv: 0, surplus: 0, nr_overcommit: 0, ...counts }).map(([name, count]) => [
      `sys/kernel/mm/hugepages/hugepages-${kB}kB/${name}_hugepages`,
      `${count}\n`,
    ]);
  const mapping = (kB: number, pageKB: number): string =>
    `7f0000000000-7f1000000000 rw-s 00000000 00:0f 7 /anon_hugepage (deleted)\nSize: ${kB} kB\nKernelPageSize: ${pageKB} kB\nMMUPageSize: ${pageKB} kB\nRss: 0 kB\n`;
  return Object.fromEntries([
    ['proc/meminfo', 'MemTotal: 8000000 kB\nHugepagesize:       2048 kB\n'],
    ...(host.hidesServer ? [] : [[`proc/${pid}/smaps`, mapping(900_000, 4) + mapping(held * 2_048, 2_048)]]),
    ...(pages === undefined ? [] : pool(2_048, { nr: pages, free, resv: held / 2, nr_overcommit: overcommit })),
    ...(pages === undefined ? [] : pool(1_048_576, { nr: gigabytePages, free: gigabytePages })),
  ]);
}

describeVersions(SUPPORTED_VERSIONS, 'PostgreSQL %d', (version) => {
  let bench: PostgresBench;
  let member: PostgresMember;
  let dir: string;

  beforeAll(async () => {
    bench = new PostgresBench();
    member = await bench.member('a', { binDir: binDirOf(version) ?? '' });
    await member.done({ kind: 'bootstrap', settings: SETTINGS });
    await member.done({ kind: 'startPrimary', settings: SETTINGS });
    dir = bench.directory('trial');
  });
  afterAll(() => bench.close());

  /** The line about huge pages. `shared_buffers` is 64 MB unless it is given, which needs about 38 pages in all. */
  async function trial(host: Host, former: SettingMap, change: SettingMap): Promise<TrialLine | undefined> {
    const { options } = member;
    const kernelRoot = await mkdtemp(join(bench.dir, 'kernel-'));
    const pid = Number.parseInt(await readFile(join(options.dataDir, 'postmaster.pid'), 'utf8'), 10);
    for (const [path, text] of Object.entries(kernelFiles(host, pid))) {
      await mkdir(dirname(join(kernelRoot, path)), { recursive: true });
      await writeFile(join(kernelRoot, path), text);
    }
    const deadline = deadlineIn(options.clock, 120_000);
    const found = await findMemberBinaries(options, deadline);
    if (found.kind === 'missing') throw new Error(found.problem.message);
    const candidate = (parameters: SettingMap) => ({
      options,
      sharedParameters: { shared_buffers: '64MB', unix_socket_directories: '', ...parameters },
      role: { parameters: {}, pgHba: undefined, pgIdent: undefined },
    });
    const place = { dir, options, binaries: found.binaries, deadline, kernelRoot };
    const lines = await tryStart(place, undefined, candidate({ ...former, ...change }), candidate(former));
    expect(lines).toContainEqual({ means: 'scratch start', outcome: 'passed', text: '' });
    return lines.find(({ means }) => means === 'huge pages');
  }

  test.for<[string, Host, SettingMap, SettingMap, TrialLine['outcome'] | undefined]>([
    ['turning them on, with none reserved', { pages: 0 }, OFF, ON, 'refused'],
    ['the same as a YAML boolean', { pages: 0 }, {}, { huge_pages: true }, 'refused'],
    ['turning them on, with enough', { pages: 60 }, OFF, ON, 'passed'],
    ['pages that only the buffers would fit in', { pages: 33 }, OFF, ON, 'refused'],
    ['pages that another program uses', { pages: 60, others: 40 }, OFF, ON, 'refused'],
    ['pages that the kernel may add', { pages: 0, overcommit: 60 }, OFF, ON, 'passed'],
    ['try, with none reserved', { pages: 0 }, OFF, { huge_pages: 'try' }, undefined],
    [
      "more buffers, in the server's pages and the rest",
      { pages: 60, held: 40 },
      ON,
      { shared_buffers: '80MB' },
      'passed',
    ],
    ['more buffers than that', { pages: 60, held: 40 }, ON, { shared_buffers: '128MB' }, 'refused'],
    ['more connections than that', { pages: 44, held: 40 }, ON, { max_connections: 1_000 }, 'refused'],
    ['an unrelated change while they are lacking', { pages: 0 }, ON, { checkpoint_timeout: '9min' }, 'skipped'],
    ['fewer buffers that still lack them', { pages: 0 }, ON, { shared_buffers: '32MB' }, 'skipped'],
    ['more buffers while they are lacking', { pages: 0 }, ON, { shared_buffers: '128MB' }, 'refused'],
    ['a kernel that reports no counts', {}, OFF, ON, 'skipped'],
    [
      'a server whose pages are unknown',
      { pages: 60, held: 40, hidesServer: true },
      ON,
      { shared_buffers: '80MB' },
      'skipped',
    ],
    ['the same, but none are in use', { pages: 0, hidesServer: true }, OFF, ON, 'refused'],
    ['System V memory, which cannot use them', { pages: 60 }, ON, { shared_memory_type: 'sysv' }, 'refused'],
  ])('%s', async ([, host, former, change, outcome]) => {
    expect((await trial(host, former, change))?.outcome).toBe(outcome);
  });

  // Version 13 lacks this parameter, and the builds of conda-forge accept only 0.
  if (FROM_DEBIAN.includes(version))
    test.for<[string, Host, TrialLine['outcome']]>([
      ['1GB', { pages: 600, held: 40 }, 'refused'],
      ['1GB', { pages: 0, gigabytePages: 1 }, 'passed'],
      ['16MB', { pages: 600 }, 'refused'],
    ])('huge_page_size=%s on %j: %s', async ([size, host, outcome]) => {
      expect((await trial(host, OFF, { ...ON, huge_page_size: size }))?.outcome).toBe(outcome);
    });

  test('the need is that of a real server with the same settings', async () => {
    const [row] = await member.sql(
      'select ceil(sum(allocated_size) / 2097152)::int as pages from pg_shmem_allocations',
    );
    const line = await trial({ pages: 60 }, SETTINGS.parameters, ON);
    expect(line?.text).toBe(`${String(row?.['pages'])} needed, 60 available`);
  });

  test('the refusal names the number that is enough', async () => {
    const { text = '' } = (await trial({ pages: 3 }, OFF, ON)) ?? {};
    expect(text).toMatch(/needs \d+ huge pages of 2 MB.* has 3 .*vm\.nr_hugepages/);
    const pages = Number(/\d+/.exec(text)?.[0]);
    expect((await trial({ pages }, OFF, ON))?.outcome).toBe('passed');
    expect((await trial({ pages: pages - 1 }, OFF, ON))?.outcome).toBe('refused');
  });
});
