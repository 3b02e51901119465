import { describe, expect, it } from 'vitest';
import { integerFromText } from '../../../src/core/settings/quantity.ts';
import { cgroupLimits, type Hardware } from '../../../src/features/admin/hardware.ts';
import type { TuningFacts } from '../../../src/features/admin/status.ts';
import { compareTuning, shareOfMachine } from '../../../src/features/admin/tune/compare.ts';
import { proposeTuning, smallestHardware, type TuningInput } from '../../../src/features/admin/tune/propose.ts';

const GB = 1024 ** 3;

function machine(gigabytes: number, cores: number, rest: Partial<Hardware> = {}): Hardware {
  return { memoryBytes: gigabytes * GB, cores, storage: 'ssd', walDiskBytes: 1000 * GB, ...rest };
}

function tuned(hardware: Hardware, rest: Partial<TuningInput> = {}): Record<string, string | number> {
  const proposals = proposeTuning({ hardware, workload: 'oltp', maxConnections: 100, ...rest });
  return Object.fromEntries(proposals.map(({ name, value }) => [name, value]));
}

describe('the tuning proposal', () => {
  const columns = [
    'shared_buffers',
    'effective_cache_size',
    'work_mem',
    'maintenance_work_mem',
    'wal_buffers',
    'max_wal_size',
    'max_worker_processes',
    'max_parallel_workers_per_gather',
    'autovacuum_max_workers',
    'autovacuum_work_mem',
  ];
  it.each([
    [1, 1, 'oltp', '256MB 768MB 4MB 64MB 16MB 1GB 8 0 3 42MB'],
    [2, 2, 'oltp', '512MB 1536MB 5MB 128MB 16MB 1GB 8 1 3 85MB'],
    [4, 2, 'mixed', '1GB 3GB 10MB 256MB 16MB 2GB 8 1 3 170MB'],
    [8, 4, 'oltp', '2GB 6GB 19MB 512MB 16MB 4GB 8 2 3 341MB'],
    [16, 8, 'analytics', '4GB 12GB 37MB 2GB 16MB 8GB 12 4 3 682MB'],
    [32, 16, 'mixed', '8GB 24GB 70MB 2GB 64MB 16GB 20 4 4 1GB'],
    [64, 16, 'oltp', '16GB 48GB 64MB 2GB 64MB 16GB 20 2 4 1GB'],
    [128, 32, 'analytics', '32GB 96GB 248MB 2GB 64MB 32GB 36 16 8 1GB'],
    [256, 48, 'mixed', '64GB 192GB 256MB 2GB 64MB 16GB 52 4 8 1GB'],
    [512, 64, 'oltp', '128GB 384GB 64MB 2GB 64MB 16GB 68 2 8 1GB'],
    [512, 64, 'analytics', '128GB 384GB 799MB 2GB 64MB 32GB 68 16 8 1GB'],
  ] as const)('sizes %i GB and %i cores for %s', (gigabytes, cores, workload, expected) => {
    const values = tuned(machine(gigabytes, cores), { workload });
    expect(columns.map((name) => values[name]).join(' ')).toBe(expected);
  });

  it.each([1, 1.9, 3, 7.7, 24, 100, 512])(
    'fits buffers, vacuum and one sort per connection into %d GB',
    (gigabytes) => {
      for (const workload of ['oltp', 'mixed', 'analytics'] as const)
        for (const cores of [1, 4, 64]) {
          const values = tuned(machine(gigabytes, cores), { workload });
          const mb = (name: string): number => integerFromText(values[name], 'MB') ?? Number.NaN;
          const vacuum = mb('autovacuum_work_mem') * Number(values['autovacuum_max_workers']);
          const total = mb('shared_buffers') + vacuum + mb('maintenance_work_mem') + 100 * mb('work_mem');
          expect(total).toBeLessThan(gigabytes * 1024);
        }
    },
  );

  it('keeps WAL within a small disk', () => {
    expect(tuned(machine(64, 8, { walDiskBytes: 5 * GB }))).toMatchObject({
      max_wal_size: '512MB',
      min_wal_size: '128MB',
    });
  });

  it('never lowers max_worker_processes', () => {
    expect(tuned(machine(4, 2), { workerProcesses: 40 })['max_worker_processes']).toBe(40);
  });

  it('leaves the planner costs alone if the kind of storage is unknown', () => {
    expect(tuned(machine(4, 2))['random_page_cost']).toBe(1.1);
    expect(tuned(machine(4, 2, { storage: 'unknown' }))).not.toHaveProperty('random_page_cost');
  });

  it('takes the least of each resource among the members', () => {
    const members = [machine(64, 2), machine(8, 16, { storage: 'hdd', walDiskBytes: undefined })];
    expect(smallestHardware(members)).toEqual(machine(8, 2, { storage: 'hdd' }));
  });
});

describe('comparing with a cluster', () => {
  const member = (value: string, id = 'one'): TuningFacts => ({
    hardware: machine(8, 4),
    machine: { id, memory_bytes: 8 * GB, cores: 4 },
    settings: [{ name: 'shared_buffers', value, unit: '8kB', needs_restart: true, overridden_in: null }],
  });
  const proposal = [{ name: 'shared_buffers', value: '2GB', reason: '' }];

  it.each([
    [{}, ['128MB'], { current: '128MB', isToWrite: true, needsRestart: true }],
    [{}, ['2GB'], { isToWrite: false, needsRestart: false }],
    [{ Shared_Buffers: 262_144 }, ['2GB', '128MB'], { current: '2GB / 128MB', isToWrite: false, needsRestart: true }],
    [{ Shared_Buffers: '1GB' }, ['2GB'], { key: 'Shared_Buffers', isToWrite: true }],
  ])('whose configuration has %j and whose members run with %j', (parameters, values, expected) => {
    const members = values.map((value) => member(value));
    expect(compareTuning(proposal, parameters, members)).toMatchObject([expected]);
  });

  it('divides a machine among the members on it', () => {
    const members = [member(''), member(''), member('', 'two')];
    expect(members.map((each) => shareOfMachine(each, members))).toEqual([machine(4, 2), machine(4, 2), machine(8, 4)]);
  });
});

describe('cgroup limits', () => {
  const limitsOf = (groups: string, files: Record<string, string>) =>
    cgroupLimits(groups, (path) => Promise.resolve(files[path.replace('/sys/fs/cgroup', '')]));

  it('include those of parent groups in version 2', async () => {
    const files = {
      '/db.slice/memory.max': `${2 * GB}\n`,
      '/db.slice/cpu.max': 'max 100000\n',
      '/db.slice/kornak.service/memory.max': 'max\n',
      '/db.slice/kornak.service/cpu.max': '250000 100000\n',
    };
    expect(await limitsOf('0::/db.slice/kornak.service\n', files)).toEqual({ memoryBytes: 2 * GB, cores: 2 });
  });

  it("are found at the mount's root in a version 1 container", async () => {
    const files = {
      '/memory/memory.limit_in_bytes': `${GB}\n`,
      '/cpu,cpuacct/cpu.cfs_quota_us': '50000\n',
      '/cpu,cpuacct/cpu.cfs_period_us': '100000\n',
    };
    expect(await limitsOf('4:memory:/docker/a\n3:cpu,cpuacct:/docker/a\n', files)).toEqual({
      memoryBytes: GB,
      cores: 1,
    });
  });

  it('are infinite where none is set', async () => {
    const files = { '/cpu/cpu.cfs_quota_us': '-1\n', '/cpu/cpu.cfs_period_us': '100000\n' };
    expect(await limitsOf('1:cpu:/\n0::/\n', files)).toEqual({ memoryBytes: Infinity, cores: Infinity });
  });
});
