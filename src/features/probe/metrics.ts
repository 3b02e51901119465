import type { FeatureMetric } from '../feature.ts';
import type { Prober } from './prober.ts';
import type { Tracked } from './tracker.ts';

type Samples = FeatureMetric['samples'];

export function probeMetrics(prober: Prober): readonly FeatureMetric[] {
  const { tracker, commits } = prober;
  const each = (valueOf: (entry: Readonly<Tracked>) => number | undefined): Samples =>
    tracker.used.flatMap((entry) => {
      const [{ kind, host, address }, value] = [entry.endpoint, valueOf(entry)];
      return value === undefined ? [] : [{ value, labels: { kind, host, address } }];
    });
  const isUp = each(({ last }) => last && Number(last.error === undefined));
  const [attempts, successes] = [each((entry) => entry.attempts), each((entry) => entry.successes)];
  const latency = each(({ last }) => seconds(last?.latencyMs));
  const isAvailable = one(prober.observesWrites ? Number(prober.blocked() === undefined) : undefined);
  return [
    metric('kornak_probe_up', '1 if the last login through this endpoint worked.', isUp),
    metric('kornak_probe_attempts_total', 'Logins tried through this endpoint.', attempts),
    metric('kornak_probe_successes_total', 'Logins through this endpoint that worked.', successes),
    metric('kornak_probe_latency_seconds', 'Duration of the last login and its query.', latency),
    metric('kornak_probe_write_available', '0 while applications have no working way to write.', isAvailable),
    metric('kornak_probe_commit_attempts_total', 'Commits tried.', one(commits.attempts)),
    metric(
      'kornak_probe_commit_successes_total',
      'Commits confirmed in time and without a warning.',
      one(commits.successes),
    ),
    metric(
      'kornak_probe_commit_latency_seconds',
      'Duration of the last successful commit.',
      one(seconds(commits.last?.latencyMs)),
    ),
  ];
}

function metric(name: string, help: string, samples: Samples): FeatureMetric {
  return { name, type: name.endsWith('_total') ? 'counter' : 'gauge', help, samples };
}

function one(value: number | undefined): Samples {
  return value === undefined ? [] : [{ value }];
}

function seconds(ms: number | undefined): number | undefined {
  return ms === undefined ? undefined : Math.round(1000 * ms) / 1e6;
}
