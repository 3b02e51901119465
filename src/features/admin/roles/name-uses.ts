// Finds what depends on the name of a role. PostgreSQL does not follow such a name when the role is renamed, replaced or dropped.
import { firstFew } from '../../../core/basics/first-few.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { Query } from '../../feature.ts';
import { type RunSql, SQL_TIMEOUT_MS } from './catalog.ts';

export interface NameChange {
  /** The name that loses its objects or disappears. */
  readonly former: string;
  /** The databases that change hands. */
  readonly handovers: readonly Handover[];
  /** The plan then corrects every setting "role". */
  readonly isRenamed: boolean;
}

interface Handover {
  readonly database: string;
  /** The owners' `current_user` afterwards. */
  readonly heir: string;
  /** The logins whose setting `role` the plan corrects. */
  readonly logins: readonly string[];
}

const SHOWN_MAX = 20;

const IN_CLUSTER = `
  SELECT format('line %s of pg_hba.conf', line_number) AS use FROM pg_hba_file_rules WHERE user_name && ARRAY[$1::text, '+' || $1]
  UNION ALL SELECT concat('the setting "role"', ' of ' || rolname, ' in database ' || datname)
    FROM pg_db_role_setting LEFT JOIN pg_roles r ON r.oid = setrole LEFT JOIN pg_database d ON d.oid = setdatabase
    WHERE 'role=' || $1 = ANY (setconfig) AND NOT $3::boolean
      AND NOT $2::jsonb @> jsonb_build_array(jsonb_build_object('database', datname, 'logins', ARRAY[rolname]))
  ORDER BY 1`;

const SCHEDULER_DATABASE = `SELECT datname::text AS use FROM pg_database WHERE datname = current_setting('cron.database_name', true)`;
const JOBS = `SELECT concat('pg_cron job ', jobid, ' (' || (to_jsonb(j) ->> 'jobname') || ')') AS use FROM cron.job j WHERE username = $1 ORDER BY jobid`;

/** It searches the stored form of expressions, because printing one would wait for the locks on its table. */
const IN_DATABASE = `
  SELECT format('schema %I, for "$user" in search_path', nspname) AS use FROM pg_namespace WHERE nspname IN ($1, $2)
  UNION ALL SELECT 'function ' || p.oid::regprocedure FROM pg_proc p
    WHERE p.oid >= 16384 AND ('role=' || $1 = ANY (proconfig) OR prosrc ~* $3 OR to_jsonb(p) ->> 'prosqlbody' ~ $4)
  UNION ALL SELECT format('policy %I on %s', polname, polrelid::regclass) FROM pg_policy WHERE concat(polqual, polwithcheck) ~ $4
  UNION ALL SELECT 'view or rule ' || ev_class::regclass FROM pg_rewrite WHERE oid >= 16384 AND ev_action::text ~ $4
  UNION ALL SELECT format('the user mapping of %s for server %I', usename, srvname) FROM pg_user_mappings
    WHERE usename = $1 OR 'user=' || $1 = ANY (umoptions)
  ORDER BY 1`;

/** The warnings for the plan. A place that cannot be searched is named too, because it must not keep a leaked login from being dropped. */
export async function nameWarnings(
  sql: RunSql,
  { former, handovers, isRenamed }: NameChange,
): Promise<readonly string[]> {
  const warnings: string[] = [];
  const search = async (database: string | undefined, find: (query: Query) => Promise<readonly string[]>) => {
    const place = database === undefined ? 'the cluster' : `database ${database}`;
    try {
      const uses = await sql({ timeoutMs: SQL_TIMEOUT_MS, ...(database !== undefined && { database }) }, find);
      if (uses.length > 0)
        warnings.push(
          `in ${place}, these depend on the name ${former}, and can stop working or give other results: ${firstFew(uses, SHOWN_MAX).join('; ')}`,
        );
    } catch (error) {
      warnings.push(`${place} could not be searched for the name ${former}: ${reasonOf(error)}`);
    }
  };
  await search(undefined, (query) => usesOf(query, IN_CLUSTER, [former, JSON.stringify(handovers), String(isRenamed)]));
  for (const database of await sql({ timeoutMs: SQL_TIMEOUT_MS }, (query) => usesOf(query, SCHEDULER_DATABASE, [])))
    await search(database, async (query) =>
      (await query("SELECT FROM pg_extension WHERE extname = 'pg_cron'")).length === 0
        ? []
        : usesOf(query, JOBS, [former]),
    );
  for (const { database, heir } of handovers)
    await search(database, (query) =>
      usesOf(query, IN_DATABASE, [former, heir, inSource(former), inExpression(former)]),
    );
  return warnings;
}

async function usesOf(query: Query, text: string, values: readonly string[]): Promise<readonly string[]> {
  return (await query(text, values)).map(({ use }) => String(use));
}

/** Matches the name as a string, or where SQL expects a role. A schema or a table often has the same name. */
function inSource(name: string): string {
  const escaped = name.replaceAll(/[$()*+.?[\\\]^{|}]/g, String.raw`\$&`);
  return String.raw`'${escaped}'|\m(role|authorization|to)[\s=]+"?${escaped}(?![\w.])`;
}

/** Matches CURRENT_ROLE, CURRENT_USER, USER, or a constant of the type name. Whether its bytes are signed depends on the platform. */
function inExpression(name: string): string {
  const bytes = [...Buffer.from(name)].map((byte) => `(${byte}|${byte - 256})`).join(' ');
  return String.raw`SQLVALUEFUNCTION :op (9|10|11) |:constvalue 64 \[ ${bytes} 0 `;
}
