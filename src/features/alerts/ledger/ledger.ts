// The state of alerting. Every member keeps a copy and merges those of the others, so alerts do not depend on etcd or on one sender.
// Merging is commutative and idempotent: copies converge in whatever order they meet.
import { z } from 'zod';
import { type ConditionName, isAlertName } from '../../health/catalog.ts';
import { keyOf } from '../../health/verdict.ts';

/** How far the notifications of one incident have got on one channel. */
export const STAGE = { queued: 0, firingSent: 1, resolvedSent: 2 } as const;

const INCIDENTS_MAX = 200;
export const SILENCES_MAX = 100;
/** Notifications that could not be delivered within this time after the end of their incident are dropped. */
export const DELIVERY_MS = 86_400_000;
/** Alerts that begin or end this close to each other belong together. */
export const RELATED_MS = 120_000;
export const REMINDER_INTERVAL_MS = 86_400_000;
const REMINDERS_MAX = 100;

const time = z.number().min(0).max(8e15);

/** One occurrence of an alert. */
const INCIDENT = z.object({
  id: z.string(),
  alert: z.custom<ConditionName>((name) => typeof name === 'string' && isAlertName(name)),
  member: z.string(),
  /** Counts the occurrences of one subject. The id derives from it, so members agree on the id without talking to each other. */
  sequence: z.int().min(1),
  event: z.string().optional(),
  summary: z.string(),
  /** See `Symptom`. */
  seenOnlyBy: z.string().optional(),
  startedMs: time,
  resolvedMs: time.optional(),
  /** A `STAGE` by channel id. */
  stages: z.record(z.string(), z.int()),
});

const SILENCE = z.object({
  id: z.string(),
  alert: z.string(),
  member: z.string(),
  reason: z.string(),
  /** Ending a silence early lowers `endsMs`. The record stays until `keepMs`, so that no stale copy brings it back. */
  endsMs: time,
  keepMs: time,
});

/** The entry with the higher generation wins. */
const KNOWN_MEMBER = z.object({
  name: z.string(),
  apiUrl: z.string(),
  isForgotten: z.boolean(),
  /** Set for a forgotten member. Its entry stays until then, so that no stale copy brings it back. */
  keepMs: time.optional(),
  generation: z.int(),
});

/** A channel has accepted a reminder. The time is the sender's, so a list is kept: one wrong clock must not replace the others' entries. */
const SENT_REMINDER = z.object({ channel: z.string(), atMs: time });

/** Skips the items that this version does not understand, such as a new alert. */
export function listOf<Item>(item: z.ZodType<Item>): z.ZodType<readonly Item[]> {
  return z.array(z.unknown()).transform((list) => list.flatMap((each) => item.safeParse(each).data ?? []));
}

export const LEDGER = z.object({
  version: z.literal(1),
  /** The system identifier. Empty until the cluster has been seen initialized. */
  systemId: z.string(),
  incidents: listOf(INCIDENT),
  silences: listOf(SILENCE),
  roster: listOf(KNOWN_MEMBER),
  reminders: listOf(SENT_REMINDER).optional(),
});

export type Incident = Readonly<z.infer<typeof INCIDENT>>;
export type Silence = Readonly<z.infer<typeof SILENCE>>;
export type KnownMember = Readonly<z.infer<typeof KNOWN_MEMBER>>;
export type Ledger = Readonly<z.infer<typeof LEDGER>>;

export const EMPTY_LEDGER: Ledger = { version: 1, systemId: '', incidents: [], silences: [], roster: [] };

export function mergeLedgers(own: Ledger, other: Ledger): Ledger {
  const reminders = [...(own.reminders ?? []), ...(other.reminders ?? [])];
  return {
    version: 1,
    systemId: own.systemId === '' ? other.systemId : own.systemId,
    incidents: closeSuperseded(union([...own.incidents, ...other.incidents], ({ id }) => id, mergeIncidents)),
    silences: union(
      [...own.silences, ...other.silences],
      ({ id }) => id,
      (a, b) => (b.endsMs < a.endsMs ? b : a),
    ),
    roster: union([...own.roster, ...other.roster], ({ name }) => name, newerMember),
    ...(reminders.length > 0 && {
      reminders: union(
        reminders,
        ({ channel, atMs }) => `${atMs}/${channel}`,
        (a) => a,
      ),
    }),
  };
}

function union<Item>(items: readonly Item[], idOf: (item: Item) => string, merge: (a: Item, b: Item) => Item): Item[] {
  const byId = new Map<string, Item>();
  for (const item of items) {
    const known = byId.get(idOf(item));
    byId.set(idOf(item), known === undefined ? item : merge(known, item));
  }
  return [...byId].toSorted(([a], [b]) => (a < b ? -1 : 1)).map(([, item]) => item);
}

function mergeIncidents(a: Incident, b: Incident): Incident {
  const first = b.startedMs < a.startedMs || (b.startedMs === a.startedMs && b.summary < a.summary) ? b : a;
  const ends = [a.resolvedMs, b.resolvedMs].filter((ms) => ms !== undefined);
  const channels = Object.keys({ ...a.stages, ...b.stages }).toSorted();
  return {
    ...first,
    seenOnlyBy: a.summary === b.summary ? (a.seenOnlyBy ?? b.seenOnlyBy) : first.seenOnlyBy,
    resolvedMs: ends.length === 0 ? undefined : Math.min(...ends),
    stages: Object.fromEntries(channels.map((id) => [id, Math.max(a.stages[id] ?? 0, b.stages[id] ?? 0)])),
  };
}

function newerMember(a: KnownMember, b: KnownMember): KnownMember {
  if (a.generation !== b.generation) return a.generation > b.generation ? a : b;
  const order = ({ isForgotten, apiUrl, keepMs }: KnownMember): string => `${isForgotten}${apiUrl}${keepMs}`;
  return order(b) < order(a) ? b : a;
}

/** The newest incident of each subject, by `keyOf`. */
export function latestIncidents(incidents: readonly Incident[]): ReadonlyMap<string, Incident> {
  const ordered = incidents.toSorted((a, b) => a.sequence - b.sequence || (a.id < b.id ? -1 : 1));
  return new Map(ordered.map((incident) => [keyOf(incident), incident]));
}

export function closeSuperseded(incidents: readonly Incident[]): readonly Incident[] {
  const latest = latestIncidents(incidents);
  return incidents.map((incident) => {
    const successor = latest.get(keyOf(incident)) ?? incident;
    if (successor === incident || incident.resolvedMs !== undefined) return incident;
    return { ...incident, resolvedMs: Math.max(incident.startedMs, successor.startedMs) };
  });
}

/** Bounds the ledger. Old incidents go first, and the newest one of each subject last, because it carries the sequence. */
export function pruned(ledger: Ledger, nowMs: number): Ledger {
  const latest = new Set(latestIncidents(ledger.incidents).values());
  const worth = (incident: Incident): number => incident.resolvedMs ?? Number.MAX_SAFE_INTEGER;
  const kept = new Set(
    ledger.incidents
      .filter((incident) => latest.has(incident) || nowMs - worth(incident) < DELIVERY_MS)
      .toSorted((a, b) => Number(latest.has(b)) - Number(latest.has(a)) || worth(b) - worth(a))
      .slice(0, INCIDENTS_MAX),
  );
  return {
    ...ledger,
    incidents: ledger.incidents.filter((incident) => kept.has(incident)),
    silences: ledger.silences.filter(({ keepMs }) => keepMs > nowMs),
    roster: ledger.roster.filter(({ keepMs = Infinity }) => keepMs > nowMs),
    reminders: ledger.reminders
      ?.filter(({ atMs }) => nowMs - atMs < REMINDER_INTERVAL_MS)
      .toSorted((a, b) => a.atMs - b.atMs)
      .slice(0, REMINDERS_MAX),
  };
}
