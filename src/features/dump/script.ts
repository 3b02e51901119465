// Runs a dump in plain SQL. It has no table of contents, so it runs in its own order, and stops at the first error.
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { readScript } from '../import/load/archive.ts';
import { OPERATOR_SCHEMA, readOperators, whileBorrowed } from '../import/load/comparisons.ts';
import type { Load } from '../import/load/run.ts';
import { psql } from '../import/load/statements.ts';
import { asSuperuser, type Client, type Command, type LoadTarget, runPipeline } from '../import/target.ts';
import { shellCommand } from '../../system/shell-quote.ts';
import { writeFileIfChanged } from '../../system/write-file.ts';
import type { DumpFile } from './dump-file.ts';
import { LOOKUP_OBJECTS } from './old-lookup.ts';
import { SCHEDULER_OBJECTS, scriptFilter } from './scheduler.ts';

const TRIGGERS = '; Type: TRIGGER;|^-- Name: TRIGGER .*; Type: COMMENT;';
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
  { target, database }: Pick<Load, 'target' | 'database'>,
  file: DumpFile,
  ...commands: readonly Command[]
): Promise<readonly string[]> {
  const omitted = [
    file.hasScheduler === true ? SCHEDULER_OBJECTS : [],
    file.hasLookup === true ? LOOKUP_OBJECTS : [],
  ].flat();
  const text = [textOf(file), ...(omitted.length === 0 ? [] : [{ words: scriptFilter('except', omitted) }])];
  const withoutRefresh = file.hasViews === true ? [awk(`${FIND_REFRESH} !refresh`)] : [];
  const triggers = (part: 'only' | 'except'): readonly Command[] =>
    file.hasComparisons === true ? [{ words: scriptFilter(part, [TRIGGERS]) }] : [];
  await runPipeline(target, 'psql', ...text, ...withoutRefresh, ...triggers('except'), ...commands);
  if (file.hasComparisons === true) await runTriggers({ target, database }, [...text, ...triggers('only')], commands);
  if (file.hasViews !== true) return [];
  return viewsIn(await readScript(target, ...text, awk(`${FIND_REFRESH} refresh || /^SET client_encoding /`)));
}

/** Passes what `source` prints to `commands`, at a time when IS DISTINCT FROM finds the operators of extensions. */
async function runTriggers(
  load: Pick<Load, 'target' | 'database'>,
  source: readonly Command[],
  commands: readonly Command[],
): Promise<void> {
  const { target, database } = load;
  const operators = await asSuperuser(target, readOperators, database);
  const sql = await readScript(target, ...source);
  if (operators?.suits(sql) !== true) return void (await runPipeline(target, 'psql', ...source, ...commands));
  const path = join(target.dir, 'triggers');
  const settings = `SET client_encoding = UTF8; SET search_path = ${OPERATOR_SCHEMA};\n`;
  const adjusted = sql.replace(/^-- Name: [^]*/m, (objects) => settings + operators.adjust(objects));
  try {
    await writeFileIfChanged({ path, mode: 0o600, owner: target.runAs }, adjusted);
    await whileBorrowed(load, operators, () => runPipeline(target, 'psql', { words: ['cat', path] }, ...commands));
  } finally {
    await rm(path, { force: true });
  }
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
