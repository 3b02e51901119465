// Which members a command is for: by role, by name, and as people confirm.
import { type MemberRoleShown, type ShownMember, shownMembers } from '../../api/status/cluster-document.ts';
import type { ClusterView, Member } from '../../core/model/cluster.ts';
import { namedCluster } from './named-cluster.ts';
import { printedMembers } from '../output/print-members.ts';
import { Refusal } from '../../system/refusal.ts';
import type { Session } from '../session.ts';

export const MEMBER_ROLES = ['leader', 'primary', 'standby-leader', 'replica', 'standby', 'any'] as const;
export type MemberRole = (typeof MEMBER_ROLES)[number];

export interface MembersWanted {
  readonly cluster: string;
  /** Empty: all of the role. */
  readonly members: readonly string[];
  readonly role: MemberRole;
}

/** Prints the table, then the members that were named and have the role. Throws Refusal where there are none. */
export async function chosenMembers(
  { cluster, members, role }: MembersWanted,
  { dcs, terminal }: Session,
): Promise<{ readonly view: ClusterView; readonly chosen: readonly Member[] }> {
  const { view } = await dcs.read(cluster);
  terminal.table(printedMembers({ cluster, view, format: 'pretty' }));
  if (view.members.length === 0) throw new Refusal(`${cluster} cluster doesn't have any members`);
  const roles = new Map(shownMembers(view).map((shown) => [shown.name, shown.role]));
  const ofRole = view.members.filter(({ name }) => hasRole(roles.get(name), role));
  const chosen = members.length === 0 ? ofRole : ofRole.filter(({ name }) => members.includes(name));
  if (chosen.length === 0) {
    throw new Refusal(
      members.length === 0 ? `${cluster} cluster doesn't have any ${role}` : `No ${role} among provided members`,
    );
  }
  return { view, chosen };
}

export interface OneWanted {
  readonly cluster: string | undefined;
  readonly role?: MemberRole | undefined;
  readonly member?: string | undefined;
}

/** To connect to: the named one, else the first of the role, else the leader. */
export async function oneMember(
  { cluster, role, member }: OneWanted,
  session: Session,
): Promise<ShownMember | undefined> {
  if (role !== undefined && member !== undefined)
    throw new Refusal('--role and --member are mutually exclusive options');
  const { view } = await session.dcs.read(namedCluster(cluster, session));
  return shownMembers(view)
    .filter(({ host }) => host !== undefined)
    .find((shown) => (member === undefined ? hasRole(shown.role, role ?? 'leader') : shown.name === member));
}

/** Judged by the leader key: a replica is who does not lead. */
function hasRole(shown: MemberRoleShown | undefined, role: MemberRole): boolean {
  const leads = shown === 'leader' || shown === 'standby_leader';
  if (role === 'any') return true;
  if (role === 'leader') return leads;
  if (role === 'replica' || role === 'standby') return !leads;
  return shown === (role === 'primary' ? 'leader' : 'standby_leader');
}

export function named(members: readonly Member[]): string {
  return members.map(({ name }) => name).join(', ');
}
