import type { FeatureMetric } from '../feature.ts';
import { metric } from '../metrics.ts';
import type { Prober } from './prober.ts';
import type { Tracked } from './tracker.ts';

type Samples = FeatureMetric['samples'];

export function probeMetrics(prober: Prober): readonly FeatureMetric[] {
  const { tracker, commits } = prober;
  const each = (valueOf: (entry: Readonly<Tracked>) => number | undefined): Samples =>
    tracker.used.flatMap((entry) => {
      const { kind, host, address } = entry.endpoint;
      const value = valueOf(entry);
      return value === undefined ? [] : [{ value, labels: { kind, host, address } }];
    });
  const isUp = each(({ last }) => last && Number(last.error === undefined));
  const attempts = each((entry) => entry.attempts);
  const successes = each((entry) => entry.successes);
  const latency = each(({ last }) => seconds(last?.latencyMs));
  const isAvailable = one(prober.observesWrites ? Number(prober.blocked() === undefined) : undefined);
  return [
    metric('kornak_probe_up', isUp),
    metric('kornak_probe_attempts_total', attempts),
    metric('kornak_probe_successes_total', successes),
    metric('kornak_probe_latency_seconds', latency),
    metric('kornak_probe_write_available', isAvailable),
    metric('kornak_probe_commit_attempts_total', one(commits.attempts)),
    metric('kornak_probe_commit_successes_total', one(commits.successes)),
    metric('kornak_probe_commit_latency_seconds', one(seconds(commits.last?.latencyMs))),
  ];
}

function one(value: number | undefined): Samples {
  return value === undefined ? [] : [{ value }];
}

function seconds(ms: number | undefined): number | undefined {
  return ms === undefined ? undefined : Math.round(1000 * ms) / 1e6;
}
