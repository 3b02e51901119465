// Evaluates the catalog.
import { ALERT_NAMES, type AlertName, ALERTS } from '../catalog.ts';
import type { Facts } from './facts.ts';
import { listText } from './wording.ts';

/** What an alert is about. Each subject has at most one active alert. */
export interface Subject {
  readonly alert: AlertName;
  /** Empty if the alert is about the cluster. */
  readonly member: string;
}

/** A problem that exists right now. It becomes an alert if it lasts. */
export interface Finding extends Subject {
  readonly summary: string;
  readonly event?: string | undefined;
}

/** The result of an evaluation. An alert is resolved only on evidence, so a subject may be neither firing nor clear. */
export interface Verdict {
  readonly findings: readonly Finding[];
  /** Whether the absence of a finding means that there is no problem. */
  readonly covers: (subject: Subject) => boolean;
}

export function keyOf({ alert, member }: Subject): string {
  return `${alert}/${member}`;
}

export function verdictOf(facts: Facts): Verdict {
  const results = ALERT_NAMES.flatMap((alert) => ALERTS[alert].detect(facts).map((each) => ({ alert, ...each })));
  return {
    findings: results.flatMap(({ alert, member, symptoms }) => {
      const summary = listText(symptoms.map((each) => each.summary));
      const event = symptoms[0]?.event;
      return summary === undefined ? [] : [{ alert, member, summary, ...(event !== undefined && { event }) }];
    }),
    covers: (subject) => isRemoved(subject.member, facts) || results.some((each) => keyOf(each) === keyOf(subject)),
  };
}

/** All alerts of a member end when it no longer belongs to the cluster. */
function isRemoved(member: string, { topology }: Facts): boolean {
  if (member === '' || topology === undefined) return false;
  return !topology.missing.includes(member) && !topology.members.some(({ name }) => name === member);
}
