// What the primary reports about the rights of logins.
import { z } from 'zod';
import type { Shape } from '../../../client/endpoint.ts';

const LOGIN = z.object({ user: z.string(), database: z.string() });

export const LOGIN_FACTS = z.object({
  /** Second owners that have a superuser's rights through the first. `reason` follows the first owner's name in a sentence. */
  superuser_pairs: z
    .array(LOGIN.extend({ owner: z.string(), reason: z.string() }))
    .readonly()
    .optional(),
  /** Those that wait in a PgBouncer for a database to which they may not connect. */
  without_connect: z.array(LOGIN).readonly().optional(),
});
export type LoginFacts = Shape<typeof LOGIN_FACTS>;
