import { durationText, sizeText } from '../../../src/core/model/units.ts';
import { Chart, type Metric } from '../components/chart.tsx';
import { count, percent } from '../format.ts';
import type { Sample } from '../../../src/features/history/model.ts';

const milliseconds = (value: number): string => (value < 1_000 ? `${count(value)} ms` : durationText(value));

const GROUPS: Readonly<Record<string, readonly Metric[]>> = {
  Clients: [
    {
      title: 'Commit latency',
      field: 'commitMs',
      format: milliseconds,
      whenEmpty: 'Measured during writes, with the client probe or a synchronous standby',
    },
    { title: 'Transactions per second', field: 'transactionsPerS', format: count },
    { title: 'Sessions waiting for a lock', field: 'lockWaits', format: count },
    { title: 'Connections', field: 'connections', format: count },
    { title: 'Clients waiting in PgBouncer', field: 'poolQueue', format: count },
  ],
  Machines: [
    { title: 'CPU', field: 'cpuPercent', format: percent, unit: 'percent' },
    { title: 'Memory in use', field: 'memoryPercent', format: percent, unit: 'percent' },
    { title: 'Disk latency', field: 'diskLatencyMs', format: milliseconds },
    { title: 'Disk busy time', field: 'diskBusyPercent', format: percent, unit: 'percent' },
    { title: 'Disk reads per second', field: 'diskReadBytesPerS', format: sizeText, unit: 'bytes' },
    { title: 'Disk writes per second', field: 'diskWriteBytesPerS', format: sizeText, unit: 'bytes' },
  ],
  'WAL and storage': [
    { title: 'Replication lag', field: 'lagBytes', format: sizeText, unit: 'bytes' },
    { title: 'WAL written per second', field: 'walBytesPerS', format: sizeText, unit: 'bytes' },
    { title: 'Checkpoint writes per second', field: 'checkpointBytesPerS', format: sizeText, unit: 'bytes' },
    { title: 'Cache hits', field: 'cacheHitPercent', format: percent, unit: 'percent' },
    { title: 'Disk use', field: 'diskUsedPercent', format: percent, unit: 'percent' },
  ],
};

export function Charts({
  samples,
  members,
}: {
  readonly samples: readonly Sample[];
  readonly members: readonly string[];
}) {
  const chartOf = (metric: Metric) => {
    const { field } = metric;
    const isByMember = field !== 'commitMs' && field !== 'poolQueue';
    const names = isByMember ? members : [...new Set(samples.flatMap((sample) => Object.keys(sample[field] ?? {})))];
    return (
      (names.length > 0 || metric.whenEmpty !== undefined) && (
        <Chart key={field} metric={metric} samples={samples} names={names} />
      )
    );
  };
  return Object.entries(GROUPS).map(([title, metrics]) => (
    <section key={title} aria-label={title}>
      <h2 class="chart-group">{title}</h2>
      <div class="charts">{metrics.map(chartOf)}</div>
    </section>
  ));
}
