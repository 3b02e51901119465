// The rebuild after a change of collation library, and the closed primary, on a lone server of each version.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { rebuildIndexes } from '../../../src/postgres/collations/rebuild.ts';
import { ConfigurationFiles } from '../../../src/postgres/conf/configuration-files.ts';
import { CompatibilityWatch } from '../../../src/postgres/fitness/compatibility-watch.ts';
import { PostgresBench, SETTINGS } from '../../support/postgres-member.ts';
import { binDirOf } from '../../support/postgres-versions.ts';

const SCHEMA = `CREATE TABLE t (id int PRIMARY KEY, name text UNIQUE, code text COLLATE "C" UNIQUE);
  CREATE INDEX normal ON t (normalize(code)); INSERT INTO t VALUES (1, 'a', 'a')`;

test.for([13, 15, 18])('on PostgreSQL %i', async (major, { skip }) => {
  skip(binDirOf(major) === undefined, 'it is not installed');
  const bench = new PostgresBench();
  onTestFinished(() => bench.close());
  const a = await bench.member('a', { binDir: binDirOf(major), initdbOptions: ['--no-sync', '--locale=en_US.UTF-8'] });
  await a.done({ kind: 'bootstrap', settings: SETTINGS });
  await a.done({ kind: 'startPrimary', settings: SETTINGS });
  await a.sql(SCHEMA, `UPDATE pg_collation SET collversion = '1' WHERE collprovider = 'c' AND collversion IS NOT NULL`);
  if (major >= 15) await a.sql(`UPDATE pg_database SET datcollversion = '1' WHERE datallowconn`);
  const watch = new CompatibilityWatch(a.options, () => undefined);
  await watch.check();
  expect(watch.concerns).toMatchObject([{ kind: 'collation' }]);

  const notes: string[] = [];
  const options = { ...a.options, note: (text: string) => void notes.push(text) };
  await rebuildIndexes({ options, major, libraries: {}, signal: AbortSignal.timeout(60_000), progress: () => {} });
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
