import { encodeLast } from '../../core/layout/own-keys.ts';
import type { LastPosition } from '../../core/model/cluster.ts';
import type { Write } from '../cluster/transactor.ts';
import type { StepContext } from './step-context.ts';

/** The position record that survives an outage of the whole cluster. It is written together with Patroni's /status. */
export function lastPosition(at: Omit<LastPosition, 'name'>, { keys, self }: StepContext): Write {
  return { kind: 'put', key: keys.last, value: encodeLast({ name: self.name, ...at }) };
}
