// Reads the throughput from the sorted times of acknowledged commits.
const WINDOW_MS = 1_000;
const RECOVERED_SHARE = 0.9;

export function commitsPerSecond(times: readonly number[], fromMs: number, toMs: number): number {
  return (times.filter((ms) => ms >= fromMs && ms < toMs).length * 1_000) / (toMs - fromMs);
}

/** The first moment at which the last second had 90% of the `usual` commits. Only commits from `sinceMs` on count. */
export function recoveredAtMs(times: readonly number[], sinceMs: number, usual: number): number | undefined {
  const needed = Math.ceil(usual * RECOVERED_SHARE);
  const later = times.filter((ms) => ms >= sinceMs);
  return later.find((ms, index) => ms - (later[index - needed + 1] ?? -Infinity) < WINDOW_MS);
}
