import { plain } from '../text.ts';
import { type DoctorReport, type Finding, SEVERITIES } from '../doctor/report.ts';

export function reportLines({ cluster, members, findings, skipped }: DoctorReport): readonly string[] {
  const counts = SEVERITIES.flatMap((severity) => {
    const count = findings.filter((finding) => finding.severity === severity).length;
    return count === 0 ? [] : [`${count} ${severity}${count > 1 && severity !== 'critical' ? 's' : ''}`];
  });
  return [
    ...findings.flatMap(findingLines),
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
