/** What one member reports when the lab checks the cluster's health. */
export interface MemberView {
  readonly name: string;
  /** Whether its PostgreSQL is in recovery, or undefined if it does not respond. */
  readonly standby: boolean | undefined;
  /** Its agent's response to `GET /cluster`. */
  readonly cluster: unknown;
}

interface ListedMember {
  readonly name?: unknown;
  readonly role?: unknown;
  readonly state?: unknown;
}

/** Returns the primary's name if there is exactly one, all other members stream from it, and every agent agrees. */
export function healthyPrimary(views: readonly MemberView[], streamingCount: number): string | undefined {
  const [primary, ...more] = views.filter(({ standby }) => standby === false);
  if (primary === undefined || more.length > 0 || views.some(({ standby }) => standby === undefined)) return undefined;
  if (streamingCount < views.length - 1) return undefined;
  return views.every(({ cluster }) => agrees(cluster, primary.name, views.length)) ? primary.name : undefined;
}

/** The members in a response to `GET /cluster`. */
export function listedMembers(cluster: unknown): readonly ListedMember[] {
  const list = typeof cluster === 'object' && cluster !== null && 'members' in cluster ? cluster.members : undefined;
  return Array.isArray(list) ? (list as ListedMember[]) : [];
}

function agrees(cluster: unknown, primary: string, size: number): boolean {
  const members = listedMembers(cluster);
  const leaders = members.filter(({ role }) => role === 'leader');
  const areUp = members.every(({ state }) => state === 'running' || state === 'streaming');
  return members.length === size && areUp && leaders.length === 1 && leaders[0]?.name === primary;
}
