// The primary plans an upgrade again when it starts it. That plan must not cost more than the one that the operator has confirmed.
import { CTL_ERRORS } from '../../errors/ctl.ts';
import { Refusal } from '../../system/refusal.ts';
import type { UpgradePlan } from './protocol.ts';

type Cost = readonly [id: string, text: string];

/** The value of the parameter `confirmed`. */
export function confirmationOf(plan: UpgradePlan): string {
  const ids = costsOf(plan).map(([id]) => id);
  // An empty parameter counts as absent.
  return ids.join(',') || 'none';
}

/** Throws Refusal if the plan has a cost that `confirmed` lacks. Undefined accepts any plan. */
export function assertConfirmed(plan: UpgradePlan, confirmed: string | undefined): void {
  if (confirmed === undefined) return;
  const added = costsOf(plan).filter(([id]) => !confirmed.split(',').includes(id));
  if (added.length > 0) throw new Refusal(CTL_ERRORS.planChanged({ detail: added.map(([, text]) => text).join('; ') }));
}

function costsOf({ members, holds_clients: holdsClients, reindex_ms: reindexMs }: UpgradePlan): readonly Cost[] {
  const costs = members
    .filter(({ action }) => action === 'clone')
    .map(({ name, reason }): Cost => [
      `clone:${encodeURIComponent(name)}`,
      `${name} would be cloned, because ${reason}`,
    ]);
  if (!holdsClients) costs.push(['disconnect', 'all connections would be closed, because no PgBouncer is registered']);
  if (reindexMs !== undefined) costs.push(['reindex', 'the cluster would stay stopped to rebuild indexes']);
  return costs;
}
