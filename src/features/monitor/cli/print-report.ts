import { plain } from '../text.ts';
import { siteLossText } from '../doctor/checks/sites.ts';
import { type DoctorReport, type Finding, SEVERITIES } from '../doctor/report.ts';

export function reportLines({ cluster, members, findings, skipped, sites = [] }: DoctorReport): readonly string[] {
  const counts = SEVERITIES.flatMap((severity) => {
    const count = findings.filter((finding) => finding.severity === severity).length;
    return count === 0 ? [] : [`${count} ${severity}${count > 1 && severity !== 'critical' ? 's' : ''}`];
  });
  return [
    ...findings.flatMap(findingLines),
    ...sites.map((loss) => `If site ${loss.site} is lost: ${siteLossText(loss)}`),
    ...skipped.map(({ subject, reason }) => `Not checked: ${subject}: ${reason}`),
    `Cluster ${cluster} (${members.join(', ') || 'no members'}): ${counts.join(', ') || 'no problems found'}`,
  ].map(plain);
}

function findingLines({ id, severity, summary, evidence, fix, commands }: Finding): readonly string[] {
  return [
    `${severity.toUpperCase()} ${id}: ${summary}`,
    ...evidence.map((line) => `  - ${line}`),
    `  Fix: ${fix}`,
    ...commands.map((command) => `    ${command}`),
    '',
  ];
}
