import type { AlertName } from '../catalog.ts';

/** What an alert is about. Each subject has at most one active alert. */
export interface Subject {
  readonly alert: AlertName;
  /** Empty if the alert is about the cluster. */
  readonly member: string;
}

/** A problem that exists right now. It becomes an alert if it lasts. */
export interface Finding extends Subject {
  readonly summary: string;
  /** Identifies an event. Each event fires once, even if the alert of the previous one is still active. */
  readonly event?: string | undefined;
}

/** The result of an evaluation. An alert is resolved only on evidence, so a subject may be neither firing nor clear. */
export interface Verdict {
  readonly findings: readonly Finding[];
  /** Whether the absence of a finding means that there is no problem. */
  readonly covers: (subject: Subject) => boolean;
}

export const UNKNOWN: Verdict = { findings: [], covers: () => false };

export function keyOf({ alert, member }: Subject): string {
  return `${alert}/${member}`;
}

/** The verdict on one subject. `summary` is undefined if there is no problem. */
export function verdictOn(subject: Subject, summary: string | undefined): Verdict {
  return {
    findings: summary === undefined ? [] : [{ ...subject, summary }],
    covers: (other) => keyOf(other) === keyOf(subject),
  };
}

export function clusterVerdict(alert: AlertName, summary: string | undefined): Verdict {
  return verdictOn({ alert, member: '' }, summary);
}

export function combined(verdicts: readonly Verdict[]): Verdict {
  return {
    findings: verdicts.flatMap(({ findings }) => findings),
    covers: (subject) => verdicts.some(({ covers }) => covers(subject)),
  };
}
