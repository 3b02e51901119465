// How a condition is declared. See catalog.ts for the list.
import type { Advice } from '../../monitor/doctor/checks/check.ts';
import type { Evidence } from '../../monitor/doctor/evidence.ts';
import type { MemberFacts } from '../../monitor/facts/member-facts.ts';
import type { Thresholds } from '../../monitor/thresholds.ts';
import type { Facts } from './facts.ts';

export const SEVERITIES = ['info', 'warning', 'critical'] as const;
export type Severity = (typeof SEVERITIES)[number];

export interface Condition {
  readonly title: string;
  /** Doctor shows `info` as a notice, and check ignores it. */
  readonly severity: Severity;
  readonly about: 'cluster' | 'member';
  /** The first thing to do. */
  readonly hint: string;
  /** No planned work can hold its alert back. */
  readonly isNeverHeld?: true;
  /** Pure. It leaves out the subjects that the facts cannot decide, whose alerts then neither fire nor resolve. */
  readonly detect: (facts: Facts) => readonly Assessment[];
}

export type Conditions = Readonly<Record<string, Condition>>;

export interface Assessment {
  /** Empty for the cluster. */
  readonly member: string;
  /** Empty if there is no problem. */
  readonly symptoms: readonly Symptom[];
}

/** An alert lists all symptoms of its subject. Doctor shows each as a finding. */
export interface Symptom {
  readonly summary: string;
  /** Identifies an event. Each event fires once, even if the alert of the previous one is still active. */
  readonly event?: string;
  /** What doctor adds to the finding that follows from the declaration. */
  readonly advice?: (evidence: Evidence) => Advice;
}

/** Undefined if the facts cannot decide. */
export type Symptoms = readonly Symptom[] | undefined;

export function assessed(member: string, symptoms: Symptoms): readonly Assessment[] {
  return symptoms === undefined ? [] : [{ member, symptoms }];
}

export function wholeCluster(find: (facts: Facts, limits: Thresholds) => Symptoms): Condition['detect'] {
  return (facts) => assessed('', find(facts, facts.limits()));
}

export function eachMember(
  find: (own: MemberFacts, limits: Thresholds, facts: Facts) => Symptoms,
): Condition['detect'] {
  return (facts) =>
    (facts.members ?? []).flatMap((own) => assessed(own.member, find(own, facts.limits(own.member), facts)));
}
