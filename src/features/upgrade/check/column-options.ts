// A minor release can add internal options to columns, as 15.20 and 17.12 did with pg_attver. An earlier minor release of the new
// version dumps them as ordinary options, and then refuses its own dump. `pg_upgrade --check` does not notice that.
import { UPGRADE_ERRORS } from '../../../errors/features/upgrade.ts';
import { Refusal } from '../../../system/refusal.ts';
import { type Instances, runTool, withMemberLogin } from '../data/programs.ts';
import { inEachDatabase } from './facts.ts';

/** `pg_dump --table` leaves out the relations of an extension, and reads the name in the database's encoding. */
const SAMPLE = `SELECT format('%s.%I', relnamespace::regnamespace, relname) AS name
FROM pg_attribute JOIN pg_class c ON c.oid = attrelid, pg_options_to_table(attoptions)
WHERE starts_with(option_name, 'pg_') AND attrelid >= 16384 AND NOT attisdropped AND relkind IN ('r', 'p', 'm', 'v') AND relpersistence <> 't'
  AND concat(relnamespace::regnamespace, relname) ~ '^[ -~]+$'
  AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = c.oid AND deptype = 'e')
ORDER BY attrelid LIMIT 1`;
const DUMP = ['--schema-only', '--no-comments', '--no-password', '--lock-wait-timeout=60000'];

/** Has the new version dump one relation with such an option. Throws Refusal if the dump sets it. */
export async function checkColumnOptions({ old, next }: Instances): Promise<void> {
  const [sample] = await inEachDatabase<{ name: string }>(old, SAMPLE);
  if (sample === undefined) return;
  const { stdout } = await withMemberLogin(old, (env) =>
    runTool(next, 'pg_dump', {
      args: [...DUMP, `--table=${sample.name}`],
      env: { ...env, PGDATABASE: sample.database },
    }),
  );
  const option = /^ALTER .* ALTER COLUMN .* SET \(.*\b(pg_\w+)=/m.exec(stdout)?.[1];
  if (option === undefined) return;
  const from = old.binaries.majorVersion;
  const to = next.binaries.majorVersion;
  throw new Refusal(
    UPGRADE_ERRORS.notReady({
      reason: `the installed release of PostgreSQL ${to} does not know the column option ${option}, which PostgreSQL ${from} has written`,
      remedy: `install the latest minor release of PostgreSQL ${to} on every member`,
    }),
  );
}
