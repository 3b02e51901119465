import { siteLossText } from '../../health/conditions/sites.ts';
import { groupsOf } from '../../health/verdict.ts';
import { type DoctorReport, type Finding, SEVERITIES, subjectOf } from '../doctor/report.ts';
import { plain } from '../text.ts';

export function reportLines({
  cluster,
  members,
  findings,
  notes,
  skipped,
  sites = [],
}: DoctorReport): readonly string[] {
  const counts = SEVERITIES.flatMap((severity) => {
    const count = findings.filter((finding) => finding.severity === severity && finding.caused_by === undefined).length;
    return count === 0 ? [] : [`${count} ${severity}${count > 1 && severity !== 'critical' ? 's' : ''}`];
  });
  return [
    ...groupsOf(findings, subjectOf).flatMap(({ cause, consequences }) => findingLines(cause, consequences)),
    ...notes.flatMap((note) => findingLines(note, [])),
    ...sites.map((loss) => `If site ${loss.site} is lost: ${siteLossText(loss)}`),
    ...skipped.map(({ subject, reason }) => `Not checked: ${subject}: ${reason}`),
    `Cluster ${cluster} (${members.join(', ') || 'no members'}): ${counts.join(', ') || 'no problems found'}`,
  ].map(plain);
}

function findingLines(
  { condition, severity, summary, evidence, fix, commands }: Finding,
  consequences: readonly Finding[],
): readonly string[] {
  return [
    `${severity.toUpperCase()} ${condition}: ${summary}`,
    ...evidence.map((line) => `  - ${line}`),
    ...consequences.map((each) => `  Consequence: ${each.summary} (${each.condition})`),
    `  Fix: ${fix}`,
    ...commands.map((command) => `    ${command}`),
    '',
  ];
}
