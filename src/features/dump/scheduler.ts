// Separates pg_cron from the rest of a dump. It can be created only in the database that cron.database_name names. Pure.
import { type Entries, except, withDependents } from '../import/load/archive.ts';

const OWN_ENTRY =
  /^(EXTENSION - pg_cron|(ACL|COMMENT) - (EXTENSION pg_cron|SCHEMA cron)|(TABLE DATA|SEQUENCE SET) cron)( |$)/;

/** Empty if the archive has no pg_cron. The `dependents` are the objects outside the schema `cron` that need it. */
export function schedulerEntries(entries: Entries): { readonly all: Entries; readonly dependents: Entries } {
  const hasScheduler = entries.some(({ type, name }) => type === 'EXTENSION' && name === 'pg_cron');
  const own = hasScheduler ? entries.filter(({ text, schema }) => OWN_ENTRY.test(text) || schema === 'cron') : [];
  const all = withDependents(entries, own);
  return { all, dependents: except(all, own) };
}

/** pg_dump starts each object with a comment. Both parts keep the settings that precede the first object, but not the DROP statements of --clean. */
const SCRIPT_FILTER = String.raw`
  !started && part == "only" && !/^(SET |SELECT pg_catalog.set_config|.restrict |-- )/ { next }
  !copying && /^-- (Data for )?Name: .*; Type: .*; Schema: / {
    started = 1
    own = ($0 ~ objects)
    skipping = own != (part == "only")
    data = /^-- Data/
  }
  !skipping || (!copying && /^SET default_table/) { print }
  data && /FROM stdin;\r?$/ { copying = 1 }
  /^\\\.\r?$/ { copying = 0 }`;

export const SCHEDULER_OBJECTS = '; Schema: cron;|^-- Name: (pg_cron; Type: EXTENSION|EXTENSION pg_cron|SCHEMA cron);';

/** A command that passes on one part of a plain script. `objects` are patterns for the comments before objects. */
export function scriptFilter(part: 'only' | 'except', objects: readonly string[]): readonly string[] {
  return ['env', 'LC_ALL=C', 'awk', '-v', `part=${part}`, '-v', `objects=${objects.join('|')}`, SCRIPT_FILTER];
}
