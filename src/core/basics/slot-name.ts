import { memoized } from './memoized.ts';

const MAX_LENGTH = 63;
/** Most member names are already valid slot names. */
const SLOT_NAME = /^[a-z0-9_]{1,63}$/;

function escapeChar(char: string): string {
  return `u${String(char.codePointAt(0) ?? 0).padStart(4, '0')}`;
}

/** The name of a member's replication slot, derived as Patroni does. */
export const slotNameOf: (memberName: string) => string = memoized(slotNameFrom);

function slotNameFrom(memberName: string): string {
  if (SLOT_NAME.test(memberName)) return memberName;
  const lower = memberName.toLowerCase().replace(/[-.]/g, '_');
  return Array.from(lower, (char) => (/[a-z0-9_]/.test(char) ? char : escapeChar(char)))
    .join('')
    .slice(0, MAX_LENGTH);
}

export function isSlotName(value: unknown): value is string {
  return typeof value === 'string' && /^[a-z0-9_]{1,63}$/.test(value);
}
