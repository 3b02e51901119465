// Runs entries through psql, for the few that pg_restore cannot load as they are.
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { identifier, literal } from '../../../core/model/sql-quote.ts';
import { writeFileIfChanged } from '../../../system/write-file.ts';
import { type Client, type Command, type LoadTarget, runPipeline } from '../target.ts';
import type { Entries } from './archive.ts';
import { EntryFailure, type Load } from './run.ts';

const PSQL = ['--no-psqlrc', '--quiet', '--set=ON_ERROR_STOP=1', '--output=/dev/null'];
const FAILURE = /^failed (\S+) ([0-9a-f]+)$/gm;

export function psql(target: LoadTarget, client: Client, ...args: readonly string[]): Command {
  return { words: [target.program('psql'), ...PSQL, ...args, '--file=-'], client };
}

/** Input for psql that runs `sql`. An error does not end the script or its transaction, but is echoed for `failuresIn`. */
export function attempt(key: string, sql: string): string {
  const block = `BEGIN PERFORM set_config('kornak.failure', '', false); EXECUTE ${literal(sql)}; EXCEPTION WHEN OTHERS OR assert_failure THEN
    PERFORM set_config('kornak.failure', encode(convert_to(SQLERRM || ' ', 'UTF8'), 'hex'), false); END`;
  return [
    `DO ${literal(block)};`,
    String.raw`SELECT current_setting('kornak.failure') AS failure \gset`,
    String.raw`\echo failed ${key} :failure`,
  ].join('\n');
}

/** The error of each attempt that has failed, by its key. */
export function failuresIn(output: string): ReadonlyMap<string, string> {
  return new Map(
    [...output.matchAll(FAILURE)].map(([, key = '', reason = '']) => [
      key,
      Buffer.from(reason, 'hex').toString().trim(),
    ]),
  );
}

/** Runs the `sql` of the entries as the user who loads. Failures are treated as in a run of pg_restore. */
export async function runEntries(load: Load, entries: Entries, searchPath = ''): Promise<void> {
  const { target, client, role, failures } = load;
  const path = join(target.dir, 'statements');
  const lines = [
    `SET client_encoding = UTF8; SET search_path = ${literal(searchPath)}; SET check_function_bodies = off;`,
    ...(role === undefined ? [] : [`SET ROLE ${identifier(role)};`]),
    ...entries.map(({ id, sql }) => attempt(id, sql)),
  ];
  try {
    await writeFileIfChanged({ path, mode: 0o600, owner: target.runAs }, `${lines.join('\n')}\n`);
    const failed = failuresIn(await runPipeline(target, 'psql', { words: ['cat', path] }, psql(target, client)));
    for (const entry of entries) {
      const reason = failed.get(entry.id);
      if (reason === undefined) continue;
      if (failures === undefined) throw new EntryFailure(entry, reason);
      failures.set(entry.id, reason);
    }
  } finally {
    await rm(path, { force: true });
  }
}
