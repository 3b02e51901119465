// What an observer reports about itself when it cannot see the cluster.
import { assessed, type Conditions, listText, type Symptom, type Symptoms } from '../condition.ts';
import { isSilent, type MemberSnapshot, type Snapshot } from '../snapshot.ts';

export const NAME_CONDITIONS = {
  dns_failing: {
    title: 'host names do not resolve',
    severity: 'warning',
    about: 'member',
    hint: 'repair name resolution on that host, and restart nothing meanwhile',
    detect: (snapshot) => assessed(snapshot.history?.observer ?? '', unresolvedNames(snapshot)),
  },
} satisfies Conditions;

/** In a container network, the name of a member that is gone ends with it. */
function unresolvedNames({ history, view }: Snapshot): Symptoms {
  if (history?.observer === undefined || history.unresolved === undefined) return undefined;
  const failures = history.unresolved.filter(({ member }) => view?.members.some(({ name }) => name === member) ?? true);
  const names = listText([...new Set(failures.map(({ host, why }) => `${host} (${why})`))]);
  if (names === undefined) return [];
  const effect = failures.every(({ isRemembered }) => isRemembered) ? '; it uses the last known addresses' : '';
  const { observer } = history;
  return [{ summary: `${observer} cannot resolve ${names}${effect}`, causes: [`member_isolated/${observer}`] }];
}

/** Why the observer has no address for a member. Its silence then says nothing about that member. */
export function missingAddress(name: string | undefined, { history }: Snapshot): string | undefined {
  const failure = history?.unresolved?.find(({ member, isRemembered }) => member === name && !isRemembered);
  return failure && `cannot resolve ${failure.host}: ${failure.why}`;
}

/**
 * Set if the members that the observer cannot reach could be running the cluster without it. A view of etcd does not rule that out
 * while all of them are silent, because the agent may not have noticed the loss of etcd yet.
 */
export function isolation(snapshot: Snapshot): Symptom | undefined {
  const { view, members, history } = snapshot;
  const self = history?.observer;
  const asked = members.filter((member) => member.status !== undefined || isSilent(member));
  const others = asked.filter(({ name }) => name !== self);
  const silent = others.filter(isSilent);
  const isAlone = silent.length === others.length;
  const isMinority = view === undefined && 2 * silent.length >= asked.length;
  if (self === undefined || silent.length === 0 || !(isAlone || isMinority)) return undefined;
  const causes = listText(silent.map(({ name, why }) => `${name}: ${missingAddress(name, snapshot) ?? why}`));
  const whom = isAlone ? 'any other member' : `${silent.length} of ${asked.length} members`;
  const etcd = view === undefined ? ', and etcd is unreachable' : '';
  return { summary: `${self} cannot reach ${whom} (${causes})${etcd}; either ${self} is cut off, or they are down` };
}

/** The hosts answer that no agent listens, and replication has ended too. Only a firewall that rejects packets looks the same. */
export function areOthersStopped(members: readonly MemberSnapshot[]): boolean {
  return members.every((member) =>
    isSilent(member) ? member.why?.includes('ECONNREFUSED') : member.status?.replicationState !== 'streaming',
  );
}
