import type { ClusterView } from '../model/cluster.ts';
import { hasPatroniReported } from './remembered.ts';

/** Why a member outside /failsafe may not lead, even by manual failover, and what to do (ADR 13). */
export function unlistedText(listed: readonly string[]): string {
  const names = listed.join(', ');
  const [them, are] = listed.length === 1 ? [names, `${names} is`] : ['one of them', 'they are'];
  return `not in /failsafe (${names}), so it cannot become the leader; start ${them}, or delete /failsafe once ${are} certainly down`;
}

/** Based only on the keys in etcd. Undefined if /failsafe does not exclude this member. */
export function unlistedBar(view: ClusterView, name: string): string | undefined {
  const { config, failsafe, term } = view;
  const listed = Object.keys(failsafe.value ?? {});
  const lastLeader = hasPatroniReported(view) ? undefined : term.value?.name;
  // A Kornak leader may not know yet that failsafe mode is off. A Patroni leader leaves the key in place without using it.
  const binds = config.value?.failsafeMode === true || lastLeader !== undefined;
  if (!binds || listed.length === 0) return undefined;
  return listed.includes(name) || lastLeader === name ? undefined : unlistedText(listed);
}
