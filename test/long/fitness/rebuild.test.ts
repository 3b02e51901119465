// The rebuild after a change of collation library, and the closed primary, on a lone server of each version.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { RebuildCrashes } from '../../../src/postgres/jobs/collations/rebuild-crashes.ts';
import { rebuildIndexes } from '../../../src/postgres/jobs/collations/rebuild.ts';
import { surveyObjects } from '../../../src/postgres/jobs/collations/survey.ts';
import { ConfigurationFiles } from '../../../src/postgres/access/conf/configuration-files.ts';
import { CompatibilityWatch } from '../../../src/postgres/observe/fitness/compatibility-watch.ts';
import { PostgresBench, SETTINGS } from '../../support/postgres-member.ts';
import { binDirOf } from '../../support/postgres-versions.ts';

const SCHEMA = `CREATE TABLE t (id int PRIMARY KEY, name text UNIQUE, code text COLLATE "C" UNIQUE);
  CREATE INDEX normal ON t (normalize(code)); INSERT INTO t VALUES (1, 'a', 'a')`;

/** A server whose catalogs record another version of the C library. */
async function outdatedServer(major: number) {
  const bench = new PostgresBench();
  onTestFinished(() => bench.close());
  const a = await bench.member('a', { binDir: binDirOf(major), initdbOptions: ['--no-sync', '--locale=en_US.UTF-8'] });
  await a.done({ kind: 'bootstrap', settings: SETTINGS });
  await a.done({ kind: 'startPrimary', settings: SETTINGS });
  await a.sql(`UPDATE pg_collation SET collversion = '1' WHERE collprovider = 'c' AND collversion IS NOT NULL`);
  if (major >= 15) await a.sql(`UPDATE pg_database SET datcollversion = '1' WHERE datallowconn`);
  const notes: string[] = [];
  const options = { ...a.options, note: (text: string) => void notes.push(text) };
  return {
    a,
    notes,
    run: {
      options,
      major,
      libraries: {},
      crashes: new RebuildCrashes(options),
      signal: AbortSignal.timeout(120_000),
      progress: () => {},
    },
  };
}

test.for([13, 15, 18])('on PostgreSQL %i', async (major, { skip }) => {
  skip(binDirOf(major) === undefined, 'it is not installed');
  const { a, notes, run } = await outdatedServer(major);
  await a.sql(`CREATE TABLE plain (id int PRIMARY KEY, name text CHECK (name > 'a'))`);
  expect(await surveyObjects(run, major, ['c'])).toEqual({ isAffected: false, bytes: 0 });
  await a.sql('DROP TABLE plain', SCHEMA);
  expect(await surveyObjects(run, major, ['c'])).toEqual({ isAffected: true, bytes: 8192 });
  const watch = new CompatibilityWatch(a.options, () => undefined);
  await watch.check();
  expect(watch.concerns).toMatchObject([{ kind: 'collation' }]);

  await rebuildIndexes(run);
  expect(notes).toEqual(['rebuilt unique index public.t_name_key in database postgres']);
  await watch.check();
  expect(watch.concerns).toEqual([]);

  // Without configured lines, the rest of pg_hba.conf belongs to the operator.
  const hbaWith = async (roles?: readonly string[]): Promise<string> => {
    const files = new ConfigurationFiles(a.options, () => roles);
    await files.write({ settings: { ...SETTINGS, pgHba: undefined }, role: { kind: 'primary' } });
    return readFileSync(join(a.options.dataDir, 'pg_hba.conf'), 'utf8');
  };
  const open = await hbaWith();
  await hbaWith(['postgres', 'a, "b" #']);
  const rules = await a.sql(
    `SELECT user_name FROM pg_hba_file_rules WHERE auth_method = 'reject' OR error IS NOT NULL`,
  );
  expect(rules).toEqual([{ user_name: ['a, "b" #'] }, { user_name: ['a, "b" #'] }]);
  expect(await hbaWith()).toBe(open);
});

test("uses the owner's search path, unless a role with fewer rights has chosen it", async () => {
  const { a, run } = await outdatedServer(15);
  await a.sql(
    `CREATE ROLE app; CREATE ROLE other; CREATE ROLE landlord; CREATE SCHEMA "it's; odd"; GRANT USAGE ON SCHEMA "it's; odd" TO PUBLIC;
    SET LOCAL search_path = "it's; odd";
    CREATE FUNCTION fold(text) RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT lower($1)';
    CREATE FUNCTION sort_key(text) RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT fold($1)';
    CREATE TABLE one AS SELECT 'a' AS name; CREATE INDEX by_database ON one (sort_key(name)); ALTER TABLE one OWNER TO app;
    CREATE TABLE two AS TABLE one; CREATE INDEX by_role ON two (sort_key(name)); ALTER TABLE two OWNER TO other;
    CREATE TABLE big AS SELECT n::text FROM generate_series(1, 200000) n; CREATE INDEX ON big (n); ALTER TABLE big SET (parallel_workers = 1);
    ALTER ROLE other SET search_path FROM CURRENT; ALTER DATABASE postgres SET search_path FROM CURRENT;
    ALTER DATABASE postgres SET temp_file_limit = 0; ALTER DATABASE postgres OWNER TO landlord`,
  );
  await expect(rebuildIndexes(run)).rejects.toThrow(/by_database in database postgres: function fold/);
  await a.sql('GRANT app TO landlord');
  await rebuildIndexes(run);
});

test.for([13, 18])('the statements for a failed index work on PostgreSQL %i', async (major, { skip }) => {
  skip(binDirOf(major) === undefined, 'it is not installed');
  const { a, run } = await outdatedServer(major);
  const define = (body: string): string =>
    `CREATE OR REPLACE FUNCTION public.f(text) RETURNS text IMMUTABLE LANGUAGE plpgsql AS 'BEGIN ${body}; END'`;
  const enforce = (isOn: boolean): string =>
    `UPDATE pg_index SET indisunique = ${isOn} WHERE indexrelid = 'keys_pkey'::regclass`;
  const schema = () =>
    a.sql(`SELECT pg_get_indexdef(indexrelid) FROM pg_index WHERE indrelid >= 16384 AND indisvalid
      UNION ALL SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid >= 16384 ORDER BY 1`);
  await a.sql(
    define('RETURN $1'),
    `CREATE TABLE parts (id int, name text) PARTITION BY LIST (id); CREATE TABLE rest PARTITION OF parts DEFAULT;
    CREATE INDEX "By name" ON parts (f(name)); INSERT INTO parts VALUES (1, 'a');
    CREATE TABLE keys (name text PRIMARY KEY); CREATE TABLE uses (name text REFERENCES keys)`,
    enforce(false),
    `INSERT INTO keys VALUES ('a'), ('a')`,
    enforce(true),
    define('RAISE division_by_zero'),
  );
  const before = await schema();
  const definitions: string[] = [];
  for (const index of ['keys_pkey', 'rest_f_idx']) {
    const message = String(await rebuildIndexes(run).catch(String));
    expect(message).toContain(`index public.${index} in database postgres`);
    const [, removal = '', definition = ''] = /(BEGIN .*) Its definition: (.*)/.exec(message) ?? [];
    await a.sql(removal);
    definitions.push(definition);
  }
  await rebuildIndexes(run);
  await a.sql(define('RETURN $1'), 'DELETE FROM keys', ...definitions);
  expect(await schema()).toEqual(before);
});
