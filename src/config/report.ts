import { type ConfigDocument, findingAt } from './sources/config-document.ts';
import { type Finding, finding, type FindingKind, type Path } from './finding.ts';

/** Collects the findings while a configuration is read. */
export interface Report {
  readonly document: ConfigDocument;
  readonly findings: Finding[];
}

interface Remark {
  readonly path: Path;
  readonly reason: string;
  readonly remedy?: string;
}

/** Further warnings are dropped, which bounds time and output. */
const FINDINGS_MAX = 100;

export function warn(report: Report, kind: FindingKind, remark: Remark): void {
  const { document, findings } = report;
  if (findings.length < FINDINGS_MAX) findings.push(findingAt(document, { ...remark, kind, severity: 'warning' }));
  else if (findings.length === FINDINGS_MAX)
    findings.push(
      finding({ kind: 'moreWarnings', path: [], reason: 'further warnings are not shown', severity: 'warning' }),
    );
}

/** Reports an error, which prevents the agent from starting. */
export function refuse(report: Report, kind: FindingKind, remark: Remark): void {
  report.findings.push(findingAt(report.document, { ...remark, kind, severity: 'error' }));
}

/** A mistake that Patroni runs with. The agent starts with a warning, and --validate-config reports an error. */
export function tolerate(report: Report, kind: FindingKind, remark: Remark): void {
  report.findings.push({ ...findingAt(report.document, { ...remark, kind, severity: 'warning' }), isTolerated: true });
}
