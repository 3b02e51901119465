// Checks parameters against the running server's pg_settings, which includes those of loaded extensions.
import { z } from 'zod';
import { booleanFromWord } from '../../../core/settings/boolean-word.ts';
import { nearestName } from '../../../core/settings/nearest-name.ts';
import { integerFromText } from '../../../core/settings/quantity.ts';
import { atMost } from '../../../system/deadline.ts';
import { withConnection } from '../../access/sql/sql-connection.ts';
import { localPlace } from '../../access/sql/sql-places.ts';
import type { TrialPlace } from './trial-place.ts';

const entry = z.object({
  name: z.string(),
  vartype: z.string(),
  context: z.string(),
  unit: z.string().nullable(),
  min_val: z.string().nullable(),
  max_val: z.string().nullable(),
  enumvals: z.array(z.string()).nullable(),
});
type Entry = z.output<typeof entry>;

export interface Catalogue {
  /** By name in lower case. */
  readonly parameters: ReadonlyMap<string, Entry>;
  /** The types of the server's slots, which a scratch cluster does not have. */
  readonly slots: readonly string[];
}

/** What is wrong with the value of one parameter. */
export interface Flaw {
  readonly why: string;
  /** The nearest value within its range, in its base unit. */
  readonly bound?: string;
}

const ANSWER_MS = 3_000;

/** Returns undefined if the server does not respond. */
export async function readCatalogue({ options, deadline }: TrialPlace): Promise<Catalogue | undefined> {
  const soon = atMost(deadline, ANSWER_MS);
  return withConnection(localPlace(options), 'catalogue', soon, async (sql) => {
    const rows = await sql.query(`SELECT ${Object.keys(entry.shape).join(', ')} FROM pg_settings`, soon);
    const slots = await sql.query('SELECT slot_type FROM pg_replication_slots WHERE NOT temporary', soon);
    return {
      parameters: new Map(
        z
          .array(entry)
          .parse(rows)
          .map((row) => [row.name.toLowerCase(), row]),
      ),
      slots: slots.map((row) => String(row['slot_type'])),
    };
  }).catch(() => undefined);
}

/** Checks the name, type, range and allowed values. A name with a dot may belong to an extension that is not loaded. */
export function catalogueFlaw({ parameters }: Catalogue, name: string, text: string): Flaw | undefined {
  const known = parameters.get(name.toLowerCase());
  if (known !== undefined) return valueFlaw(known, text);
  if (name.includes('.')) return undefined;
  const near = nearestName(name, [...parameters.keys()]);
  return { why: `is not a parameter of this server${near === undefined ? '' : ` (did you mean ${near}?)`}` };
}

function valueFlaw(known: Entry, text: string): Flaw | undefined {
  const { vartype, enumvals, context } = known;
  const isBoolean = booleanFromWord(text) !== undefined || /^[tfyn]$/i.test(text);
  if (context === 'internal') return { why: 'cannot be set' };
  if (vartype === 'bool') return isBoolean ? undefined : { why: 'must be on or off' };
  if (vartype === 'integer' || vartype === 'real') return numberFlaw(known, text);
  // enumvals omits the synonyms of on and off.
  if (enumvals === null || isBoolean || enumvals.some((word) => word.toLowerCase() === text.toLowerCase()))
    return undefined;
  return { why: `must be one of ${enumvals.join(', ')}` };
}

function numberFlaw({ vartype, unit, min_val: min, max_val: max }: Entry, text: string): Flaw | undefined {
  const number =
    vartype === 'real' && Number.isFinite(Number(text)) ? Number(text) : integerFromText(text, unit ?? undefined);
  if (number !== undefined) return rangeFlaw(number, String(min), String(max));
  if (unit === null) return { why: 'must be a number without a unit' };
  return {
    why: `must be a number, optionally followed by ${unit.endsWith('B') ? 'B, kB, MB, GB or TB' : 'us, ms, s, min, h or d'}`,
  };
}

export function rangeFlaw(number: number, min: string, max: string): Flaw | undefined {
  if (number >= Number(min) && number <= Number(max)) return undefined;
  return { why: `must be from ${min} to ${max}`, bound: number < Number(min) ? min : max };
}
