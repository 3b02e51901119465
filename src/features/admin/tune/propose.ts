// Proposes PostgreSQL settings from the hardware and the kind of workload.
import { MIB } from '../../../core/basics/magnitudes.ts';
import type { Hardware } from '../hardware.ts';

export type Workload = 'oltp' | 'mixed' | 'analytics';

export interface TuningInput {
  /** Use `smallestHardware` for a cluster: any member may become the primary. */
  readonly hardware: Hardware;
  readonly workload: Workload;
  readonly maxConnections: number;
  /** The current max_worker_processes. It is never lowered, because extensions may rely on it. */
  readonly workerProcesses?: number;
}

export interface Proposal {
  readonly name: string;
  readonly value: string | number;
  readonly reason: string;
}

const GB_IN_MB = 1024;

const BY_WORKLOAD = {
  oltp: { workMemMaxMb: 64, maintenanceShare: 16, gatherMax: 2, walMaxGb: 16, vacuumAt: 0.05 },
  mixed: { workMemMaxMb: 256, maintenanceShare: 16, gatherMax: 4, walMaxGb: 16, vacuumAt: 0.1 },
  analytics: { workMemMaxMb: 1024, maintenanceShare: 8, gatherMax: 16, walMaxGb: 32, vacuumAt: 0.1 },
} as const;

/** The least of each resource, and the slowest storage. */
export function smallestHardware(members: readonly Hardware[]): Hardware {
  const kinds = members.map(({ storage }) => storage);
  const walDisks = members.flatMap(({ walDiskBytes }) => walDiskBytes ?? []);
  const dataDisks = members.flatMap(({ dataDiskBytes }) => dataDiskBytes ?? []);
  return {
    memoryBytes: Math.min(...members.map(({ memoryBytes }) => memoryBytes)),
    cores: Math.min(...members.map(({ cores }) => cores)),
    storage: kinds.includes('hdd') ? 'hdd' : kinds.includes('unknown') ? 'unknown' : 'ssd',
    walDiskBytes: walDisks.length === 0 ? undefined : Math.min(...walDisks),
    ...(dataDisks.length > 0 && { dataDiskBytes: Math.min(...dataDisks) }),
  };
}

export function proposeTuning(input: TuningInput): readonly Proposal[] {
  const diskBytes = input.hardware.dataDiskBytes ?? input.hardware.walDiskBytes ?? 0;
  const limits = diskBytes > 0 ? [temporaryFileLimit(diskBytes)] : [];
  return [...memory(input), ...wal(input), ...diskCosts(input), ...parallelism(input), ...autovacuum(input), ...limits];
}

/** PostgreSQL accepts no value of 2 TB or more. */
export function temporaryFileLimit(diskBytes: number): Proposal {
  const value = sizeSetting(clamp(diskBytes / MIB / 10, 16, 1024 * GB_IN_MB));
  return { name: 'temp_file_limit', value, reason: '10% of the data disk, for each process' };
}

/** Sizes of 1 GB and more are rounded down to 64 MB, so that small differences in the reported RAM change nothing. */
export function sizeSetting(megabytes: number): string {
  const step = megabytes >= GB_IN_MB ? 64 : 1;
  const rounded = Math.floor(megabytes / step) * step;
  return rounded >= GB_IN_MB && rounded % GB_IN_MB === 0 ? `${rounded / GB_IN_MB}GB` : `${rounded}MB`;
}

function clamp(value: number, min: number, max: number): number {
  return Math.min(Math.max(Math.floor(value), min), max);
}

function workersPerQuery({ hardware, workload }: TuningInput): number {
  return clamp(hardware.cores / 2, 0, BY_WORKLOAD[workload].gatherMax);
}

function maintenanceMb({ hardware, workload }: TuningInput): number {
  return clamp(hardware.memoryBytes / MIB / BY_WORKLOAD[workload].maintenanceShare, 16, 2 * GB_IN_MB);
}

function memory(input: TuningInput): readonly Proposal[] {
  const { hardware, maxConnections, workload } = input;
  const { workMemMaxMb, maintenanceShare } = BY_WORKLOAD[workload];
  const ramMb = hardware.memoryBytes / MIB;
  const processes = maxConnections + hardware.cores;
  return [
    { name: 'shared_buffers', value: sizeSetting(ramMb / 4), reason: '25% of RAM' },
    { name: 'effective_cache_size', value: sizeSetting((ramMb * 3) / 4), reason: '75% of RAM' },
    {
      name: 'work_mem',
      value: sizeSetting(clamp((ramMb * 3) / 4 / (3 * processes), 4, workMemMaxMb)),
      reason: `3 sorts for each of ${maxConnections} connections, from 4MB to ${sizeSetting(workMemMaxMb)}`,
    },
    {
      name: 'maintenance_work_mem',
      value: sizeSetting(maintenanceMb(input)),
      reason: `1/${maintenanceShare} of RAM, at most 2GB`,
    },
  ];
}

function wal({ hardware, workload }: TuningInput): readonly Proposal[] {
  const ramMb = hardware.memoryBytes / MIB;
  const { walMaxGb } = BY_WORKLOAD[workload];
  const byMemoryMb = clamp(ramMb / 2, GB_IN_MB, walMaxGb * GB_IN_MB);
  const byDiskMb = Math.max((hardware.walDiskBytes ?? Infinity) / MIB / 10, 128);
  const maxMb = Math.min(byMemoryMb, byDiskMb);
  const isLarge = ramMb >= 32 * GB_IN_MB;
  return [
    {
      name: 'wal_buffers',
      value: isLarge ? '64MB' : '16MB',
      reason: isLarge ? '4 WAL segments, with 32GB of RAM or more' : 'one WAL segment',
    },
    {
      name: 'max_wal_size',
      value: sizeSetting(maxMb),
      reason: byDiskMb < byMemoryMb ? '10% of the WAL disk' : `half of RAM, from 1GB to ${walMaxGb}GB`,
    },
    { name: 'min_wal_size', value: sizeSetting(maxMb / 4), reason: '25% of max_wal_size' },
    { name: 'checkpoint_timeout', value: '10min', reason: 'fewer full-page writes, but longer crash recovery' },
    { name: 'checkpoint_completion_target', value: 0.9, reason: 'spreads checkpoint writes' },
  ];
}

function diskCosts({ hardware }: TuningInput): readonly Proposal[] {
  if (hardware.storage === 'unknown') return [];
  const isSsd = hardware.storage === 'ssd';
  const reason = isSsd ? 'solid-state storage' : 'rotating disks';
  return [
    { name: 'random_page_cost', value: isSsd ? 1.1 : 4, reason },
    { name: 'effective_io_concurrency', value: isSsd ? 200 : 2, reason },
  ];
}

function parallelism(input: TuningInput): readonly Proposal[] {
  const { hardware, workload, workerProcesses = 8 } = input;
  const { cores } = hardware;
  return [
    {
      name: 'max_worker_processes',
      value: Math.max(cores + 4, 8, workerProcesses),
      reason: 'one per core and 4 for extensions; never lowered',
    },
    { name: 'max_parallel_workers', value: cores, reason: 'one per core' },
    {
      name: 'max_parallel_workers_per_gather',
      value: workersPerQuery(input),
      reason: `half of the cores, at most ${BY_WORKLOAD[workload].gatherMax}`,
    },
    { name: 'max_parallel_maintenance_workers', value: clamp(cores / 2, 0, 4), reason: 'half of the cores, at most 4' },
  ];
}

function autovacuum(input: TuningInput): readonly Proposal[] {
  const { hardware, workload } = input;
  const { vacuumAt } = BY_WORKLOAD[workload];
  const workers = clamp(hardware.cores / 4, 3, 8);
  const eachMb = Math.min(maintenanceMb(input), hardware.memoryBytes / MIB / 8 / workers);
  const costEach = hardware.storage === 'ssd' ? 400 : 200;
  return [
    { name: 'autovacuum_max_workers', value: workers, reason: 'one per 4 cores, from 3 to 8' },
    {
      name: 'autovacuum_work_mem',
      value: sizeSetting(clamp(eachMb, 16, GB_IN_MB)),
      reason: 'all workers share 1/8 of RAM, at most 1GB each',
    },
    { name: 'autovacuum_vacuum_cost_limit', value: costEach * workers, reason: `${costEach} per worker` },
    {
      name: 'autovacuum_vacuum_scale_factor',
      value: vacuumAt,
      reason: `vacuum when ${vacuumAt * 100}% of the rows are dead`,
    },
    {
      name: 'autovacuum_analyze_scale_factor',
      value: vacuumAt / 2,
      reason: `analyze when ${vacuumAt * 50}% of the rows have changed`,
    },
  ];
}
