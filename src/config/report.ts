import { type ConfigDocument, findingAt } from './sources/config-document.ts';
import { type Finding, finding, type Path } from './finding.ts';

/** Collects what there is to say about a configuration while it is read. */
export interface Report {
  readonly document: ConfigDocument;
  readonly findings: Finding[];
}

interface Remark {
  readonly path: Path;
  readonly reason: string;
  readonly remedy?: string;
}

/** Beyond this many findings, more warnings help nobody and only cost time. */
const FINDINGS_MAX = 100;

export function warn(report: Report, remark: Remark): void {
  const { document, findings } = report;
  if (findings.length < FINDINGS_MAX) findings.push(findingAt(document, { ...remark, severity: 'warning' }));
  else if (findings.length === FINDINGS_MAX)
    findings.push(finding({ path: [], reason: 'further warnings are not shown', severity: 'warning' }));
}

/** The agent does not start with this. */
export function refuse(report: Report, remark: Remark): void {
  report.findings.push(findingAt(report.document, { ...remark, severity: 'error' }));
}

/** A mistake that Patroni runs with. The agent starts with a warning, and --validate-config reports an error. */
export function tolerate(report: Report, remark: Remark): void {
  report.findings.push({ ...findingAt(report.document, { ...remark, severity: 'warning' }), isTolerated: true });
}
