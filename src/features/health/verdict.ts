// Evaluates the catalog, and orders what it finds.
import { adviceText } from './advice.ts';
import { ALERT_NAMES, CONDITION_NAMES, type ConditionName, CONDITIONS, severityRank } from './catalog.ts';
import { listText, type Symptom } from './condition.ts';
import { assessWhileLost, isDeclaredLost } from './conditions/lost-machines.ts';
import type { Snapshot } from './snapshot.ts';
import { isInitialized, topologyOf } from './topology.ts';

/** What an alert is about. Each subject has at most one active alert. */
export interface Subject {
  readonly alert: ConditionName;
  /** Empty if the alert is about the cluster. */
  readonly member: string;
}

/** A problem that exists right now. It becomes an alert if it lasts. */
export interface Finding extends Subject {
  readonly summary: string;
  /** Replaces the condition's `hint`, for as long as the problem lasts. */
  readonly hint?: string | undefined;
  readonly event?: string | undefined;
  readonly eventMs?: number | undefined;
  readonly graceMs?: number | undefined;
  readonly seenOnlyBy?: string | undefined;
  readonly causes?: readonly string[] | undefined;
}

/** The result of an evaluation. An alert is resolved only on evidence, so a subject may be neither firing nor clear. */
export interface Verdict {
  /** One for each subject. */
  readonly findings: readonly Finding[];
  /** One for each topic, the most urgent first. */
  readonly details: readonly (Subject & Pick<Finding, 'causes'> & { readonly symptom: Symptom })[];
  /** Whether the absence of a finding means that there is no problem. */
  readonly covers: (subject: Subject) => boolean;
}

export function keyOf({ alert, member }: { readonly alert: string; readonly member: string }): string {
  return `${alert}/${member}`;
}

export function verdictOf(snapshot: Snapshot, names: readonly ConditionName[] = ALERT_NAMES): Verdict {
  const isLost = isDeclaredLost(snapshot);
  const assess = (name: ConditionName) =>
    isLost ? assessWhileLost(name, snapshot) : CONDITIONS[name].detect(snapshot);
  const results = names.flatMap((alert) => assess(alert).map((each) => ({ alert, ...each })));
  const all = byUrgency(
    results.flatMap(({ alert, member, symptoms }) =>
      symptoms.map((symptom) => ({ alert, member, symptom, causes: symptom.causes })),
    ),
  );
  const replacementOf = (symptom: Symptom): Subject | undefined => {
    const first = all.find((each) => each.symptom.topic === symptom.topic);
    return symptom.topic === undefined || first?.symptom === symptom ? undefined : first;
  };
  const causesOf = (symptom: Symptom): readonly string[] => {
    const replacement = replacementOf(symptom);
    return replacement === undefined ? (symptom.causes ?? []) : [keyOf(replacement)];
  };
  return {
    findings: results.flatMap(({ alert, member, symptoms }) => {
      const summary = listText(symptoms.map((each) => each.summary));
      if (summary === undefined) return [];
      const lists = symptoms.map(causesOf);
      const causes = lists.every(({ length }) => length > 0) ? [...new Set(lists.flat())] : undefined;
      const { event, eventMs, seenOnlyBy } = symptoms[0] ?? {};
      const hint = adviceText(alert, symptoms[0] ?? {}, snapshot.cluster);
      const graceMs = Math.min(...symptoms.map((each) => each.graceMs ?? 0));
      return [{ alert, member, summary, hint, event, eventMs, seenOnlyBy, causes, ...(graceMs > 0 && { graceMs }) }];
    }),
    details: all.filter(({ symptom }) => replacementOf(symptom) === undefined),
    covers: (subject) => isRemoved(subject.member, snapshot) || results.some((each) => keyOf(each) === keyOf(subject)),
  };
}

/** Whether a newer verdict replaces what a member has reported. Only the members can find a primary whose agent is gone. */
export function isOutdated(reported: Subject, verdict: Verdict, snapshot: Snapshot): boolean {
  return (
    verdict.covers(reported) && (reported.alert !== 'multiple_primaries' || topologyOf(snapshot).missing.length === 0)
  );
}

/** All alerts of a member end when it no longer belongs to the cluster. */
function isRemoved(member: string, snapshot: Snapshot): boolean {
  if (member === '' || snapshot.view === undefined || !isInitialized(snapshot.view)) return false;
  const { missing, members } = topologyOf(snapshot);
  return !missing.includes(member) && !members.some(({ name }) => name === member);
}

export function urgencyOf({ alert }: Subject): number {
  const { severity, hurtsClients = false } = CONDITIONS[alert];
  return 2 * severityRank(severity) + Number(hurtsClients);
}

function byUrgency<Item extends Subject>(items: readonly Item[]): readonly Item[] {
  const position = ({ alert }: Subject): number => CONDITION_NAMES.indexOf(alert);
  return items.toSorted((a, b) => urgencyOf(b) - urgencyOf(a) || position(a) - position(b));
}

export interface Group<Item> {
  readonly cause: Item;
  readonly consequences: readonly Item[];
}

/** Groups findings by their cause, the most urgent first. A finding is never placed below a less urgent one. */
export function byCause<Item extends Subject & Pick<Finding, 'causes'>>(
  items: readonly Item[],
): readonly Group<Item>[] {
  const sorted = byUrgency(items);
  const causeOf = (item: Item): Item | undefined =>
    item.causes
      ?.flatMap((key) => sorted.filter((other) => keyOf(other) === key))
      .find((other) => urgencyOf(other) >= urgencyOf(item));
  const roots = sorted.map((item) => {
    const chain = [item];
    for (let next = causeOf(item); next !== undefined; next = causeOf(next)) {
      if (chain.includes(next)) return item;
      chain.push(next);
    }
    return chain.at(-1);
  });
  return sorted
    .filter((item, at) => roots[at] === item)
    .map((cause) => ({ cause, consequences: sorted.filter((item, at) => roots[at] === cause && item !== cause) }));
}

/** The same groups, from a response in which each consequence names its cause. */
export function groupsOf<Item extends { readonly caused_by?: string | undefined }>(
  items: readonly Item[],
  idOf: (item: Item) => string,
): readonly Group<Item>[] {
  const causeOf = (item: Item): Item | undefined =>
    items.find((other) => other.caused_by === undefined && idOf(other) === item.caused_by);
  return items
    .filter((item) => causeOf(item) === undefined)
    .map((cause) => ({ cause, consequences: items.filter((item) => causeOf(item) === cause) }));
}
