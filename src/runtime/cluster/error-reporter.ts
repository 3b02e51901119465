import { NAMED_MAX } from '../../core/basics/first-few.ts';
import type { ClusterView } from '../../core/model/cluster.ts';
import type { Seen } from '../../core/model/seen.ts';
import { decodeDynamicConfig } from '../../core/settings/dynamic-config.ts';
import type { SettingMap } from '../../core/settings/read-settings.ts';
import { settingProblemToText } from '../../core/settings/setting-problem.ts';
import { ETCD_ERRORS } from '../../errors/etcd.ts';
import type { Problem } from '../../errors/problem.ts';

/** Returns warnings about a dynamic configuration that is in use. */
export type ReviewConfig = (document: Readonly<Record<string, unknown>>) => readonly string[];

/** The invalid values in whose place the members use others. A rejected document is reported as an invalid key instead. */
function replacedValues(document: SettingMap): readonly string[] {
  const { problems, rejected } = decodeDynamicConfig(document);
  const lines = problems.filter(({ severity }) => severity === 'warning').map(settingProblemToText);
  return rejected ? [] : lines.slice(0, NAMED_MAX);
}

/** Logs each problem with a key once, and again only when it changes. */
export class ErrorReporter {
  private readonly report: (problem: Problem) => void;
  private readonly review: ReviewConfig;
  private reported: ReadonlySet<string> = new Set();
  private reviewed: { readonly revision: number; readonly problems: readonly Problem[] } = {
    revision: 0,
    problems: [],
  };

  constructor(report: (problem: Problem) => void, review: ReviewConfig = () => []) {
    this.report = report;
    this.review = review;
  }

  check(cluster: Seen<ClusterView>): void {
    if (cluster.kind === 'unknown') return;
    const invalid = cluster.value.nonsense.map(({ key, why }) => ETCD_ERRORS.invalidKey({ key, detail: why }));
    const problems = new Map(
      [...invalid, ...this.inConfig(cluster.value)].map((problem) => [problem.message, problem]),
    );
    for (const [message, problem] of problems) if (!this.reported.has(message)) this.report(problem);
    this.reported = new Set(problems.keys());
  }

  /** Cached by revision, because this runs for every decision. */
  private inConfig({ config: { raw, revision } }: ClusterView): readonly Problem[] {
    if (revision === this.reviewed.revision) return this.reviewed.problems;
    const details = raw === undefined ? [] : [...replacedValues(raw), ...this.review(raw)];
    const problems = details.map((detail) => ETCD_ERRORS.configWarning({ detail }));
    this.reviewed = { revision, problems };
    return problems;
  }
}
