import type { ClusterView } from '../model/cluster.ts';

/** Why whom /failsafe does not name may not lead, even by an order, and the way out (docs/adr/0013). */
export function unlistedText(listed: readonly string[]): string {
  const names = listed.join(', ');
  const [them, are] = listed.length === 1 ? [names, `${names} is`] : ['one of them', 'they are'];
  return `not in /failsafe (${names}): may not lead; start ${them}, or delete /failsafe once ${are} surely down`;
}

/** As far as the store alone tells; undefined: /failsafe does not keep this member from leading. */
export function unlistedBar({ config, failsafe, reign }: ClusterView, name: string): string | undefined {
  const listed = Object.keys(failsafe.value ?? {});
  if (config.value?.failsafeMode !== true || listed.length === 0) return undefined;
  return listed.includes(name) || reign.value?.name === name ? undefined : unlistedText(listed);
}
