// How a condition is declared. See catalog.ts for the list.
import { firstFew } from '../../core/basics/first-few.ts';
import type { MemberFacts } from './facts/member-facts.ts';
import { limitsOf, type MemberSnapshot, type Snapshot } from './snapshot.ts';
import type { Thresholds } from './thresholds.ts';
import { lostMembers, type MemberState, topologyOf } from './topology.ts';

export const SEVERITIES = ['info', 'warning', 'critical'] as const;

export type Severity = (typeof SEVERITIES)[number];

export interface Condition {
  readonly title: string;
  /** Doctor shows `info` as a notice, and check ignores it. */
  readonly severity: Severity;
  readonly about: 'cluster' | 'member';
  /** The first thing to do, which the runbook repeats. It is the fix of a symptom that has none of its own. */
  readonly hint: string;
  /** Its ids in doctor's JSON, if they are not its name with hyphens. The first is the default. */
  readonly ids?: readonly string[];
  /**
   * Why it sends no notification. Only doctor and the dashboard show such a condition. `advice`: nothing has failed.
   * `covered`: another condition notifies if it lasts or does harm. `note`: it is about an optional feature that is off.
   */
  readonly quiet?: 'advice' | 'covered' | 'note';
  /** For `covered`: the conditions that notify instead. */
  readonly coveredBy?: readonly string[];
  /** Applications fail or wait now, so it comes first among its severity. */
  readonly hurtsClients?: true;
  /** Its alert fires at once, or after `no_primary_delay` instead of `delay`. */
  readonly delay?: 'none' | 'short';
  /** It is only news, so no notification says that it is resolved. */
  readonly isSentOnce?: true;
  /** No planned work can hold its alert back. */
  readonly isNeverHeld?: true;
  /** Planned work that holds back this other alert holds it back too. */
  readonly heldWith?: string;
  /** Setup causes it in any phase, and may hold it back for this long. */
  readonly heldBySetupMs?: number;
  /** Pure. It leaves out the subjects that the snapshot cannot decide, whose alerts then neither fire nor resolve. */
  readonly detect: (snapshot: Snapshot) => readonly Assessment[];
}

export type Conditions = Readonly<Record<string, Condition>>;

export interface Assessment {
  /** Empty for the cluster. */
  readonly member: string;
  /** Empty if there is no problem. */
  readonly symptoms: readonly Symptom[];
}

export interface Fix {
  readonly fix?: string;
  /** Shell commands, in order. */
  readonly commands?: readonly string[];
}

/** An alert lists all symptoms of its subject. Doctor shows each as a finding. */
export interface Symptom extends Fix {
  readonly summary: string;
  readonly evidence?: readonly string[];
  /** One of the condition's `ids`. */
  readonly id?: string;
  /** The member that a symptom of the whole cluster was seen on. */
  readonly member?: string | undefined;
  /** The members on the one machine whose service has failed. A silence of any of them covers the symptom. */
  readonly machine?: readonly string[];
  /** Symptoms with the same topic describe the same thing, such as one disk at two thresholds. The most urgent one is shown. */
  readonly topic?: string;
  /** What would explain it, as `condition/member`. It is shown below the first of these that was found too. */
  readonly causes?: readonly string[];
  /** Identifies an event. Each event fires once, even if the alert of the previous one is still active. */
  readonly event?: string;
  /** When the event happened or the problem began, which may be long before it is noticed. */
  readonly eventMs?: number;
  /** It usually passes by itself, so its alert waits this long if `delay` is shorter. */
  readonly graceMs?: number | undefined;
  /** The observer, if it reaches no other member and may itself be cut off. */
  readonly seenOnlyBy?: string;
}

/** Undefined if the facts cannot decide. */
export type Symptoms = readonly Symptom[] | undefined;

export function assessed(member: string, symptoms: Symptoms): readonly Assessment[] {
  return symptoms === undefined ? [] : [{ member, symptoms }];
}

export function wholeCluster(find: (snapshot: Snapshot) => Symptoms): Condition['detect'] {
  return (snapshot) => assessed('', find(snapshot));
}

export function eachMember(find: (member: MemberSnapshot, snapshot: Snapshot) => Symptoms): Condition['detect'] {
  return (snapshot) => snapshot.members.flatMap((member) => assessed(member.name, find(member, snapshot)));
}

/** For each member whose facts were read. A member's alerts read only its own. */
export function eachServer(
  find: (own: MemberFacts, limits: Thresholds, snapshot: Snapshot) => Symptoms,
): Condition['detect'] {
  return eachMember(({ name, facts }, snapshot) => facts && find(facts, limitsOf(snapshot, name), snapshot));
}

/** For each member whose state is known. */
export function eachState(find: (member: MemberState, snapshot: Snapshot) => Symptoms): Condition['detect'] {
  return (snapshot) => topologyOf(snapshot).members.flatMap((member) => assessed(member.name, find(member, snapshot)));
}

/** The cause of a service's failure, if all members on its machine are gone too. */
export function lostMachine(members: readonly string[], snapshot: Snapshot): readonly string[] {
  const lost = lostMembers(snapshot);
  return members.every((name) => lost.includes(name)) ? members.map((name) => `member_down/${name}`) : [];
}

const LISTED_MAX = 5;

/** One summary for several problems. Undefined if there are none. */
export function listText(problems: readonly string[]): string | undefined {
  return problems.length === 0 ? undefined : firstFew(problems, LISTED_MAX).join('; ');
}
