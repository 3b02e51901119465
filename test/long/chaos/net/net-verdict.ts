import type { SyncMode } from '../../../../lab/cluster/member-config.ts';
import type { NetRoundResult } from './net-result.ts';

const SHOWN_MAX = 5;
/** In asynchronous mode a thawed primary may accept writes until its guard reacts. */
const BOTH_ACCEPT_MS_MAX = 250;

/** The violations for this mode. Asynchronous mode may lose the latest commits. */
export function wrongs(mode: SyncMode, result: NetRoundResult): readonly string[] {
  const always = [...result.unequal, ...result.changedSince, ...result.roles.unexplained];
  return [...always, ...(mode === 'off' ? wrongsAlone(result) : synchronousViolations(result))];
}

function wrongsAlone({ faults, bothAcceptMs, loss }: NetRoundResult): readonly string[] {
  const hasThawed = faults.some((fault) => /freeze|starvation/.test(fault));
  const isLong = bothAcceptMs > BOTH_ACCEPT_MS_MAX && !hasThawed;
  return [...loss.beyond, ...(isLong ? [`two hosts accepted writes at once for ${Math.round(bothAcceptMs)} ms`] : [])];
}

function synchronousViolations({ lost, resurrected, overlaps, lists }: NetRoundResult): readonly string[] {
  const bad = overlaps.filter(({ isHeld }) => !isHeld);
  return [
    ...listed('lost', lost),
    ...listed('resurrected', resurrected),
    ...listed(
      'overlapping acknowledgements',
      bad.map(({ first, second }) => `${first.id} at ${first.member} and ${second.id} at ${second.member}`),
    ),
    ...lists.slice(0, SHOWN_MAX),
  ];
}

function listed(what: string, items: readonly (string | number)[]): readonly string[] {
  return items.length === 0 ? [] : [`${items.length} ${what}: ${items.slice(0, SHOWN_MAX).join(', ')}`];
}
