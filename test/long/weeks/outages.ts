// The outages that are planted after the healthy weeks, and what the alerts must say about each.
import { type Dice, MINUTE } from './dice.ts';
import type { Outage, Shop } from './shop.ts';

export interface Planted extends Outage {
  readonly name: string;
  /** An alert must match this, unless it says that the cause is unknown. Waits are explained by the report, which is not run here. */
  readonly cause: (shop: Shop) => RegExp;
  /** From this many pages in a slice, the alert must be critical. */
  readonly pagesToPage?: number;
  /** With fewer pages in a slice, the server cannot tell it from a quiet time. */
  readonly pagesToNotice?: number;
  /** The error is also that of a user who repeats a wrong input, so it must go on for this long. */
  readonly lasts?: number;
  /** The statement must have worked this often on the present primary. The default is five. */
  readonly successes?: number;
}

const DENIED = 'permission denied for table orders';
const UNKNOWN = (): RegExp => /cause is unknown/;

const OUTAGES: readonly Planted[] = [
  {
    name: 'a dropped column',
    error: ['page', 'column "price" does not exist'],
    cause: () => /column "price" does not exist/,
    pagesToPage: 50,
  },
  { name: 'a revoked privilege for orders', error: ['order', DENIED], cause: () => /privilege was missing/ },
  { name: 'a revoked privilege for refunds', error: ['refund', DENIED], cause: () => /privilege was missing/ },
  {
    name: 'a new constraint on orders',
    error: ['order', 'null value in column "tax" of relation "orders" violates not-null constraint'],
    cause: () => /constraint was violated/,
    lasts: MINUTE,
    successes: 20,
  },
  { name: 'a stale password', refusal: 'password', cause: () => /user shop .*authentication failed/, pagesToPage: 20 },
  {
    name: 'a dropped user',
    refusal: 'unknown user',
    cause: ({ isDirect }) => (isDirect ? /user shop .*authentication failed/ : /user does not exist/),
    pagesToPage: 20,
  },
  { name: 'a deploy without TLS', refusal: 'no TLS', cause: () => /not use TLS|no access rule/, pagesToPage: 20 },
  { name: 'a new startup option', refusal: 'startup option', cause: () => /startup parameter/, pagesToPage: 20 },
  { name: 'a lock', stall: 'lock', cause: UNKNOWN, pagesToPage: 20, pagesToNotice: 3 },
  { name: 'a dropped index', stall: 'slow', cause: UNKNOWN, pagesToPage: 50, pagesToNotice: 50 },
  { name: 'reports that take the pool', stall: 'reports', cause: UNKNOWN, pagesToPage: 100, pagesToNotice: 100 },
];

/** Three outages in a random order. */
export function outagesFor(shop: Shop, dice: Dice): Planted[] {
  const possible = OUTAGES.filter(({ refusal }) => !(shop.isDirect && refusal === 'startup option'));
  return Array.from({ length: 3 }, () => possible.splice(dice.integer(0, possible.length - 1), 1)).flat();
}
