// Disks that will be full if they keep growing.
import { durationText, sizeText } from '../../../core/model/units.ts';
import { type Conditions, eachServer, type Symptoms } from '../condition.ts';
import type { MemberFacts } from '../facts/member-facts.ts';

const WARNING_MS = 14 * 86_400_000;
const TABLES_NAMED = 3;

export const GROWTH_CONDITIONS = {
  disk_forecast: {
    title: 'disk full within two weeks',
    severity: 'warning',
    about: 'member',
    hint: 'run "kornakctl stats growth", then enlarge the disk or delete data',
    detect: eachServer(fillingDisks),
  },
} satisfies Conditions;

function fillingDisks({ member, trends, clock_ms: nowMs }: MemberFacts): Symptoms {
  if (trends === undefined) return [];
  if (trends.growth === undefined) return undefined;
  const { disks, tables, observed_ms: observedMs } = trends.growth;
  const evidence = tables
    .slice(0, TABLES_NAMED)
    .map((it) => `${it.table} in ${it.database} grew by ${sizeText(it.grown_bytes)} in ${durationText(observedMs)}`);
  return disks.flatMap(({ path, free_bytes: free, bytes_per_day: rate, full_at_ms: at }) => {
    if (at === null || at - nowMs > WARNING_MS) return [];
    const date = new Date(at).toISOString().slice(0, 10);
    const summary = `the disk of ${path} on ${member} will be full around ${date}: it has ${sizeText(free)} free, and its use grows by ${sizeText(rate ?? 0)} a day`;
    return { summary, evidence };
  });
}
