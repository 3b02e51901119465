// Selects the members that a command applies to, by role and by name.
import { listedRole, type ShownMember, shownMembers } from '../api/status/cluster-document.ts';
import type { ClusterView, Member } from '../core/model/cluster.ts';
import { memberNames, namedCluster, readExisting } from '../client/read-cluster.ts';
import { printedMembers } from './output/print-members.ts';
import { Refusal } from '../system/refusal.ts';
import type { readOrWarn, Session } from './session.ts';
import { CTL_ERRORS } from '../errors/ctl.ts';
import { formatProblem } from '../errors/problem.ts';

export const MEMBER_ROLES = ['leader', 'primary', 'standby-leader', 'replica', 'standby', 'any'] as const;
export type MemberRole = (typeof MEMBER_ROLES)[number];

export interface MemberSelection {
  readonly cluster: string;
  /** If empty, all members with the role. */
  readonly members: readonly string[];
  readonly role: MemberRole;
}

/** Prints an error for each name that is mistyped, or whose agent is down. Returns whether there is one. patronictl ignores them. */
export function reportUnknownMembers(
  { cluster, members }: Pick<MemberSelection, 'cluster' | 'members'>,
  view: ClusterView,
  { isStrict, terminal }: Session,
): boolean {
  const unknown = isStrict ? members.filter((name) => !view.members.some((member) => member.name === name)) : [];
  const names = memberNames(view.members) || 'none';
  for (const name of unknown) terminal.talk(formatProblem(CTL_ERRORS.noSuchMember({ cluster, name, names })));
  return unknown.length > 0;
}

/**
 * Prints the member table and returns the named members that have the role. Throws Refusal if there are none. With `lacksMember`,
 * the command goes on with the others, and then fails.
 */
export async function chosenMembers(
  { cluster, members, role }: MemberSelection,
  session: Session,
): Promise<{ readonly view: ClusterView; readonly chosen: readonly Member[]; readonly lacksMember: boolean }> {
  const { view } = await readExisting(cluster, session);
  session.terminal.table(printedMembers({ cluster, view, format: 'pretty' }));
  if (view.members.length === 0) throw new Refusal(CTL_ERRORS.noMembers({ cluster }));
  const shown = shownMembers(view).filter((each) => hasRole(each, role));
  const ofRole = view.members.filter(({ name }) => shown.some((each) => each.name === name));
  const chosen = members.length === 0 ? ofRole : ofRole.filter(({ name }) => members.includes(name));
  if (chosen.length === 0) {
    throw new Refusal(
      members.length === 0 ? CTL_ERRORS.noMemberWithRole({ cluster, role }) : CTL_ERRORS.noMatchingMember({ role }),
    );
  }
  return { view, chosen, lacksMember: reportUnknownMembers({ cluster, members }, view, session) };
}

export interface SingleMemberSelection {
  readonly cluster: string | undefined;
  readonly role?: MemberRole | undefined;
  readonly member?: string | undefined;
}

/** The member to connect to: the named one, otherwise the first with the role, otherwise the leader. */
export async function oneMember(
  { cluster, role, member }: SingleMemberSelection,
  session: Session,
  read: typeof readOrWarn = readExisting,
): Promise<ShownMember | undefined> {
  if (role !== undefined && member !== undefined) throw new Refusal(CTL_ERRORS.roleAndMember());
  const { view } = await read(namedCluster(cluster, session), session);
  return shownMembers(view)
    .filter(({ host }) => host !== undefined)
    .find((shown) => (member === undefined ? hasRole(shown, role ?? 'leader') : shown.name === member));
}

/** The leader key decides the role: every member that does not hold it is a replica. During its promotion, the holder is no primary. */
function hasRole(member: ShownMember, role: MemberRole): boolean {
  const leads = member.role === 'leader' || member.role === 'standby_leader';
  if (role === 'any') return true;
  if (role === 'leader') return leads;
  if (role === 'replica' || role === 'standby') return !leads;
  return listedRole(member) === (role === 'primary' ? 'leader' : 'standby_leader');
}
