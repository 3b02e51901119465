// Upgrades a copy of the schema. The number of objects sets the time that pg_upgrade takes, and the amount of data does not.
import { join } from 'node:path';
import { sessionOptions } from '../../../postgres/access/sql/session-settings.ts';
import { type PgUpgrade, pgUpgrade } from '../data/pg-upgrade.ts';
import { runTool, withMemberLogin } from '../data/programs.ts';
import { NO_ARCHIVE, PORT } from '../data/workshop.ts';
import type { Facts } from './facts.ts';
import { estimateLinkingMs } from '../data/relation-files.ts';

export interface Rehearsal {
  readonly pgUpgradeMs: number;
  /** For the member's files, most of which a copy of the schema lacks. */
  readonly linkingMs: number;
  /** Statements of the schema that the copy refused. */
  readonly skipped: number;
}

const DUMP = [
  '--schema-only',
  '--no-tablespaces',
  '--no-subscriptions',
  '--no-role-passwords',
  '--no-sync',
  '--no-password',
  '--lock-wait-timeout=60000',
];
/** Each one takes a lock until the commit. */
const LARGE_OBJECTS_AT_ONCE = 1_000;

/** The schema is dumped from the running server, where a full lock table would make clients' queries fail too. */
export function whyNoRehearsal({ locksNeeded, lockCapacity }: Facts): string | undefined {
  if (locksNeeded <= lockCapacity) return undefined;
  return (
    `The rehearsal was skipped: dumping the schema takes ${locksNeeded} locks, and the server has room for about ${lockCapacity}. ` +
    'Raise max_locks_per_transaction to rehearse. The upgrade itself does not need that.'
  );
}

export async function rehearse(upgrade: Omit<PgUpgrade, 'oldDir'>, { largeObjects }: Facts): Promise<Rehearsal> {
  const { old, workshop } = upgrade;
  const oldDir = join(workshop.dir, 'old-data');
  const file = join(workshop.dir, 'schema.sql');
  const fills = workshop.dir;
  await withMemberLogin(old, (env) => runTool(old, 'pg_dumpall', { args: [...DUMP, `--file=${file}`], env, fills }));
  await workshop.initdb(old, oldDir);
  const options = await workshop.options(old, oldDir, { ...NO_ARCHIVE, fsync: 'off' });
  const skipped = await workshop.withServer(old, oldDir, options, async () => {
    const env = {
      PGHOST: workshop.socketDir,
      PGPORT: String(PORT),
      PGUSER: workshop.template.superuser,
      PGOPTIONS: sessionOptions(0, old.binaries.majorVersion),
    };
    const args = ['--no-psqlrc', '--quiet', '--set=VERBOSITY=sqlstate', '--dbname=postgres', `--file=${file}`];
    const { stderr } = await runTool(old, 'psql', { args, env, fills });
    for (const { database, count } of largeObjects)
      await workshop.sql(old, database, async (query) => {
        for (let left = count; left > 0; left -= LARGE_OBJECTS_AT_ONCE)
          await query('SELECT count(lo_create(0)) FROM generate_series(1, $1::int)', [
            Math.min(left, LARGE_OBJECTS_AT_ONCE),
          ]);
      });
    // 42710: the superuser exists already.
    return stderr.match(/ERROR: {2}(?!42710)/g)?.length ?? 0;
  });
  const pgUpgradeMs = await pgUpgrade({ ...upgrade, oldDir });
  return { pgUpgradeMs, linkingMs: await estimateLinkingMs(old, join(workshop.dir, 'links')), skipped };
}
