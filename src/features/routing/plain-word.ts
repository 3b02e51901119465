import { ROUTING_ERRORS } from '../../errors/features/routing.ts';
import { Refusal } from '../../system/refusal.ts';

/** Returns a name or path that needs no quoting in either proxy's configuration. Throws Refusal for any other. */
export function plainWord(what: string, value: string): string {
  if (/^[\p{L}\p{N}_./@+-]+$/u.test(value)) return value;
  throw new Refusal(ROUTING_ERRORS.notPlainWord({ what, value: JSON.stringify(value) }));
}
