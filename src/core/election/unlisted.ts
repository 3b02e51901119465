import type { ClusterView } from '../model/cluster.ts';
import { hasPatroniReported } from './remembered.ts';

/** Why whom /failsafe does not name may not lead, even by an order, and the way out (docs/adr/0013). */
export function unlistedText(listed: readonly string[]): string {
  const names = listed.join(', ');
  const [them, are] = listed.length === 1 ? [names, `${names} is`] : ['one of them', 'they are'];
  return `not in /failsafe (${names}): may not lead; start ${them}, or delete /failsafe once ${are} surely down`;
}

/** As far as the store alone tells; undefined: /failsafe does not keep this member from leading. */
export function unlistedBar(view: ClusterView, name: string): string | undefined {
  const { config, failsafe, term } = view;
  const listed = Object.keys(failsafe.value ?? {});
  const lastLeader = hasPatroniReported(view) ? undefined : term.value?.name;
  // A leader of ours may not know yet that the mode is off; one of Patroni's leaves the map behind.
  const binds = config.value?.failsafeMode === true || lastLeader !== undefined;
  if (!binds || listed.length === 0) return undefined;
  return listed.includes(name) || lastLeader === name ? undefined : unlistedText(listed);
}
