// The members that the cluster is expected to have. etcd forgets a member when its key expires, and may itself be down.
import { slotNameOf } from '../../../core/basics/slot-name.ts';
import type { ClusterView } from '../../../core/model/cluster.ts';
import { isInitialized } from '../../health/topology.ts';
import type { KnownMember, Ledger } from './ledger.ts';

/** A member that was down for longer may bring a forgotten one back, which must then be forgotten again. */
export const FORGOTTEN_MS = 30 * 86_400_000;

/** Returns `ledger` itself if the view adds nothing. */
export function withView(ledger: Ledger, view: ClusterView): Ledger {
  const systemId = isInitialized(view) ? (view.initialize.value ?? '') : ledger.systemId;
  let result = systemId === ledger.systemId ? ledger : { ...ledger, systemId };
  for (const { name, data } of view.members) {
    const { apiUrl = '' } = data;
    const known = ledger.roster.find((member) => member.name === name);
    // The key of a stopped member stays until its lease ends.
    const isNew = known?.isForgotten === true ? data.state === 'running' : known?.apiUrl !== apiUrl;
    if (isNew) result = withMember(result, { name, apiUrl, isForgotten: false });
  }
  return result;
}

/** Forgets the former names of renamed or replaced members. A known member that has moved to a lost one's address replaces nobody. */
export function withoutFormerNames(ledger: Ledger, { members }: ClusterView, nowMs: number): Ledger {
  const keyOf = (name: string) => members.find((member) => member.name === name)?.data;
  const successors = ledger.roster.filter(
    ({ name, generation }) => generation === 1 && keyOf(name)?.state === 'running',
  );
  return addressesOf(ledger)
    .filter(({ name, apiUrl }) => keyOf(name) === undefined && successors.some((it) => it.apiUrl === apiUrl))
    .reduce((result, { name }) => withoutMember(result, name, nowMs), ledger);
}

/** Adds the members that the agent remembers, for a process that has started while etcd is down. */
export function withRemembered(ledger: Ledger, apiUrls: Readonly<Record<string, string>>): Ledger {
  return Object.entries(apiUrls)
    .filter(([name]) => !ledger.roster.some((member) => member.name === name))
    .reduce((result, [name, apiUrl]) => withMember(result, { name, apiUrl, isForgotten: false }), ledger);
}

/** Adds the remembered members that were gone before this process saw them. Otherwise they would be reported under their slots' names. */
export function withSlotOwners(
  ledger: Ledger,
  { status }: ClusterView,
  apiUrls: Readonly<Record<string, string>>,
): Ledger {
  const unknown = status.retainSlots.filter((slot) => !ledger.roster.some(({ name }) => slotNameOf(name) === slot));
  const owners = Object.entries(apiUrls).filter(([name]) => unknown.includes(slotNameOf(name)));
  return withRemembered(ledger, Object.fromEntries(owners));
}

export function withoutMember(ledger: Ledger, name: string, nowMs: number): Ledger {
  return withMember(ledger, { name, apiUrl: '', isForgotten: true, keepMs: nowMs + FORGOTTEN_MS });
}

function withMember(ledger: Ledger, member: Omit<KnownMember, 'generation'>): Ledger {
  const generation = (ledger.roster.find(({ name }) => name === member.name)?.generation ?? 0) + 1;
  return {
    ...ledger,
    roster: [...ledger.roster.filter(({ name }) => name !== member.name), { ...member, generation }],
  };
}

export function addressesOf({ roster }: Ledger): readonly KnownMember[] {
  return roster.filter(({ apiUrl }) => apiUrl !== '');
}
