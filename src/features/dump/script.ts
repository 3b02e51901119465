// Runs a dump in plain SQL. It has no table of contents, so it runs in its own order, and stops at the first error.
import { readScript } from '../import/load/archive.ts';
import { psql } from '../import/load/statements.ts';
import { type Client, type Command, type LoadTarget, runPipeline } from '../import/target.ts';
import { shellCommand } from '../../system/shell-quote.ts';
import type { DumpFile } from './dump-file.ts';
import { LOOKUP_OBJECTS } from './old-lookup.ts';
import { SCHEDULER_OBJECTS, scriptFilter } from './scheduler.ts';

const REFRESH = /^REFRESH MATERIALIZED VIEW ((?:"[^"]*"|[^";])+);/gm;

/** Marks the statements with which pg_dump fills materialized views. */
const FIND_REFRESH = String.raw`
  /^COPY .* FROM stdin;\r?$/ { copying = 1 }
  /^\\\.\r?$/ { copying = 0 }
  !copying && /^-- (Data for )?Name: / { expected = /; Type: MATERIALIZED VIEW DATA;/ }
  { refresh = expected && /^REFRESH MATERIALIZED VIEW .*;\r?$/ }
  refresh { expected = 0 }`;

export function viewsIn(sql: string): readonly string[] {
  return [...sql.matchAll(REFRESH)].map(([, name = '']) => name);
}

export function awk(program: string): Command {
  return { words: ['awk', program] };
}

export function textOf({ path }: DumpFile): Command {
  return { words: ['gzip', '--decompress', '--stdout', '--force', path] };
}

/** Passes the script to `commands`, without pg_cron and PgBouncer's lookup function. Returns the materialized views, which it leaves empty. */
export async function runScript(
  target: LoadTarget,
  file: DumpFile,
  ...commands: readonly Command[]
): Promise<readonly string[]> {
  const omitted = [
    file.hasScheduler === true ? SCHEDULER_OBJECTS : [],
    file.hasLookup === true ? LOOKUP_OBJECTS : [],
  ].flat();
  const text = [textOf(file), ...(omitted.length === 0 ? [] : [{ words: scriptFilter('except', omitted) }])];
  const withoutRefresh = file.hasViews === true ? [awk(`${FIND_REFRESH} !refresh`)] : [];
  await runPipeline(target, 'psql', ...text, ...withoutRefresh, ...commands);
  if (file.hasViews !== true) return [];
  return viewsIn(await readScript(target, ...text, awk(`${FIND_REFRESH} refresh || /^SET client_encoding /`)));
}

/**
 * Runs the output of shell commands in one transaction, and returns what psql echoes. If one of them fails or is killed, psql gets
 * no COMMIT.
 */
export function runTransaction(target: LoadTarget, client: Client, writers: readonly string[]): Promise<string> {
  const script = [shellCommand('echo', 'BEGIN;'), ...writers, shellCommand('echo', 'COMMIT;')].join(' && ');
  // Without --norc, the output of .bashrc would reach psql as SQL.
  return runPipeline(
    target,
    'psql',
    { words: ['bash', '--norc', '-o', 'pipefail', '-c', script] },
    psql(target, client, '--echo-errors'),
  );
}
