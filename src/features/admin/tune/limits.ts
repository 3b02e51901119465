// Kornak's own limits on runaway applications. Setup writes them into new clusters, and doctor and tune propose them to the others.
import { recordField } from '../../../core/layout/fields.ts';
import type { JsonRecord } from '../../../core/basics/json-record.ts';
import type { Proposal } from './propose.ts';

/** Each name is a path in the dynamic configuration. None needs a restart. */
export const LIMITS: readonly Proposal[] = [
  { name: 'kornak.disk.reserve', value: 'auto', reason: 'keeps space to repair a full disk' },
  { name: 'kornak.session_memory_limit', value: 'auto', reason: 'a query that exhausts the memory fails alone' },
];

/** A limit that was turned off explicitly counts as set. */
export function unsetLimits(config: JsonRecord): readonly Proposal[] {
  return LIMITS.filter(({ name }) => {
    const path = name.split('.');
    const section = path.slice(0, -1).reduce((map, key) => recordField(map, key), config);
    return (section[path.at(-1) ?? ''] ?? null) === null;
  });
}
