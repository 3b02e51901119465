// Checks that each new timeline has exactly one cause: a member that acquired the lock for it, with a rule and a reason, and
// one promotion. Events come from the logs, which have them even if the member was killed before it wrote them to etcd. The
// timelines come from /history.

export interface LoggedEvent {
  readonly member: string;
  readonly kind: string;
  readonly rule: string;
  readonly text: string;
  /** As logged: `key=value`. */
  readonly details: string;
}

export interface RoleChange {
  readonly timeline: number;
  /** One sentence: who, by which rule, and why. */
  readonly description: string;
}

export interface RoleStory {
  readonly changes: readonly RoleChange[];
  /** One sentence each; empty when every change is explained. */
  readonly unexplained: readonly string[];
}

const LINE = /^\S+ \S+ [A-Z]+: (.*?) event=([\w.]+) rule=(\w+)(.*)$/;

export function eventsOf(member: string, log: string): readonly LoggedEvent[] {
  return log.split('\n').flatMap((line) => {
    const [, text, kind, rule, details] = LINE.exec(line) ?? [];
    if (text === undefined || kind === undefined || rule === undefined) return [];
    return [{ member, kind, rule, text, details: details ?? '' }];
  });
}

/** `timelines`: numbers that were begun since and lead to the present, oldest first, as /history and the primary have them. */
export function explainRoles(timelines: readonly number[], events: readonly LoggedEvent[]): RoleStory {
  const promotions = promotionsOf(events);
  const unexplained = timelines.filter((timeline) => takesOf(timeline, events).length === 0);
  const groundless = promotions.filter(({ timeline }) => timeline === undefined);
  const claimed = promotions.map(({ timeline }) => timeline).filter((timeline) => timeline !== undefined);
  const twice = claimed.filter((timeline, at) => claimed.indexOf(timeline) !== at);
  const fallen = timelines.filter((timeline, at) => at > 0 && timeline <= (timelines[at - 1] ?? 0));
  return {
    changes: timelines.map((timeline) => ({ timeline, description: reportedOf(timeline, events) })),
    unexplained: [
      ...unexplained.map((timeline) => `no event explains why timeline ${timeline} began`),
      ...groundless.map(({ member }) => `${member} promoted without acquiring the leader lock`),
      ...twice.map((timeline) => `timeline ${timeline} was started twice: ${reportedOf(timeline, events)}`),
      ...fallen.map((timeline) => `timeline ${timeline} is not higher than the previous one`),
    ],
  };
}

interface Promotion {
  readonly member: string;
  /** The timeline for which the member acquired the lock, or undefined if it has not since its last promotion. */
  readonly timeline: number | undefined;
}

/** Includes promotions to timelines that no other member followed. */
function promotionsOf(events: readonly LoggedEvent[]): readonly Promotion[] {
  const wanted = new Map<string, number>();
  return events.flatMap(({ member, kind, details }) => {
    const timeline = numberOf(details);
    if (kind === 'leader.acquired' && timeline !== undefined) wanted.set(member, timeline);
    if (kind !== 'postgres.promoted') return [];
    const promotion = { member, timeline: wanted.get(member) };
    wanted.delete(member);
    return [promotion];
  });
}

function takesOf(timeline: number, events: readonly LoggedEvent[]): readonly LoggedEvent[] {
  return events.filter(({ kind, details }) => kind === 'leader.acquired' && numberOf(details) === timeline);
}

function reportedOf(timeline: number, events: readonly LoggedEvent[]): string {
  const takes = takesOf(timeline, events);
  return takes
    .map(({ member, rule, text, details }) => `${member} by ${rule}: ${text}${mannerOf(details)}`)
    .join(' / ');
}

function numberOf(details: string): number | undefined {
  const text = / timeline=(\d+)/.exec(details)?.[1];
  return text === undefined ? undefined : Number(text);
}

function mannerOf(details: string): string {
  const manner = / manner=(\S+)/.exec(details)?.[1];
  return manner === undefined ? '' : ` (${manner})`;
}
