// The planned work that the probe respects.
import { holdLimitMs } from '../../core/operations/holds.ts';
import type { FeatureContext } from '../feature.ts';
import { currentHold } from '../routing/records.ts';
import { isStandby } from './endpoints.ts';

type Context = Pick<FeatureContext, 'operations' | 'cluster' | 'keysOf'>;

/** The kind of the operation that interrupts writes by design. */
export function plannedWork(context: Context): string | undefined {
  const operation = context.operations.list().find((record) => holdLimitMs(record, 'no_primary', '') > 0);
  return operation?.kind ?? (isPoolPaused(context) ? 'stop' : undefined);
}

export function isPoolPaused(context: Context): boolean {
  return context.cluster().isCurrent && currentHold(context.keysOf('routing')) !== undefined;
}

/** In maintenance mode, an operator may rely on a server that nothing writes to. An upgrade moves PgBouncer's lookup function itself. */
export function mayWrite(context: Context): boolean {
  const { view } = context.cluster();
  const isUpgrading = context.operations.list().some(({ kind, state }) => kind === 'upgrade' && state === 'running');
  return view?.config.value?.paused === false && !isUpgrading && !isStandby(view) && plannedWork(context) === undefined;
}
