import type { Action } from '../plan/step.ts';

/** The steps or notes that a plan has only under a condition. */
export function when<const Item extends Action | string>(
  condition: boolean,
  ...items: readonly Item[]
): readonly Item[] {
  return condition ? items : [];
}
