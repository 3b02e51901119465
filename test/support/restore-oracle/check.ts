// Takes a generated database through pg_restore and through each of our loads, and lists where ours are worse.
import { rmSync } from 'node:fs';
import { Chance } from '../../../sim/time/chance.ts';
import { shellWords } from '../../../src/config/values/shell-words.ts';
import { reasonOf } from '../../../src/core/basics/thrown.ts';
import { identifier } from '../../../src/core/model/sql-quote.ts';
import type { DumpRestoreRequest } from '../../../src/features/dump/request.ts';
import type { DumpRestored } from '../../../src/features/dump/status.ts';
import type { ImportRequest, ImportResult } from '../../../src/features/import/api.ts';
import { cleanUpImport } from '../../../src/features/import/end.ts';
import { finishImport } from '../../../src/features/import/follow/finish.ts';
import { dropDatabase } from '../../../src/features/import/staging/staging.ts';
import { startImport } from '../../../src/features/import/start.ts';
import { LEFTOVERS, targetOn } from '../imports.ts';
import { type LoginServer, startLoginServer } from '../logins/server.ts';
import type { OnEnd } from '../lone-server.ts';
import { doubtsIn } from '../restore-doubts.ts';
import { answersOf, differences, type Facts, factsOf, inDatabase, only, shapeOf } from './facts.ts';
import { generate } from './generate.ts';
import { DATABASE, GRANTEES, OWNER, type Script } from './script.ts';

interface Trial {
  readonly lab: LoginServer;
  readonly script: Script;
  readonly chance: Chance;
  readonly source: { readonly dump: string; readonly database: string };
  readonly original: Facts;
  /** Of pg_restore's copy. */
  readonly reference: Facts;
}

type Problems = readonly string[];

/** The differences that the manual lists for a staging copy and an import. Their schema `public` belongs to the owner. */
const LEFT_OUT = /^(OWNER OF|ACL|DEFAULT ACL|EVENT TRIGGER|PUBLICATION|COMMENT - EVENT TRIGGER|SCHEMA - public)\b/;
/** What a table loses under a new name. */
const TIES = /^(FOREIGN KEYS|TRIGGERS|RULES|STATISTICS)$/;
const VALUES = /^(ROWS|ANSWER)\b/;
const ADDED_PATH = /^ +SET search_path TO .*\n/m;
const UPDATES = `select format('update only %s set %2$I = %2$I where id <> 1', c.oid::regclass, attname) as text
  from pg_class c join pg_attribute on attrelid = c.oid and attnum = 2 where c.oid >= 16384 and relkind = 'r'
    and exists (select from pg_attribute where attrelid = c.oid and attname = 'id')`;
/** An import's groups do not get what bypasses row security, which test/integration/rights checks. */
const MAY_BYPASS = `exists (select from pg_class where relrowsecurity) and (relkind in ('v', 'm') or oid in (select inhrelid from pg_inherits))`;
/** What the original's read-only role cannot read, such as a view that the superuser created. A staging copy keeps it closed. */
const CLOSED = `select oid::regclass::text as name from pg_class where oid >= 16384 and relkind in ('r', 'p', 'v', 'm')
  and not has_table_privilege('${DATABASE}_ro', oid, 'select')`;
const TABLES = `select oid::regclass::text as name from pg_class where oid >= 16384 and relkind in ('r', 'm')`;

/** The table comes last, because it changes the original. */
const CHECKS = { whole: checkWhole, staging: checkStaging, import: checkImport, table: checkTable };
export type Load = keyof typeof CHECKS;
export const LOADS = Object.keys(CHECKS) as readonly Load[];

export function startOracle(version: number, onEnd?: OnEnd): Promise<LoginServer> {
  const parameters = {
    archive_mode: 'off',
    autovacuum: 'off',
    full_page_writes: 'off',
    max_wal_size: '64MB',
    wal_level: 'logical',
    wal_retrieve_retry_interval: '200ms',
  };
  return startLoginServer(version, { parameters, onEnd });
}

/** Returns the problems. It first removes all databases and roles, so the result does not depend on earlier seeds. */
export async function checkSeed(lab: LoginServer, seed: number, loads = LOADS): Promise<Problems> {
  const { server } = lab;
  const script = generate(seed);
  await createOriginal(lab, script);
  const source = { dump: await lab.dump(DATABASE), database: DATABASE };
  for (const statement of script.repairs) await inDatabase(server, DATABASE, (query) => query(statement));
  const original = await factsOf(server, DATABASE, script.probes);
  const reference = await referenceOf(lab, script);
  const problems: string[] = [];
  for (const load of LOADS.filter((it) => loads.includes(it))) {
    const trial = { lab, script, source, original, reference, chance: new Chance(-seed) };
    const found = await CHECKS[load](trial).catch((error: unknown) => [`failed: ${reasonOf(error)}`]);
    const left = (await server.sql(LEFTOVERS)) === '0' ? [] : ['left a database or a role behind'];
    problems.push(...[...found, ...left].map((text) => `${load}: ${text}`));
  }
  return problems;
}

async function createOriginal(lab: LoginServer, { statements }: Script): Promise<void> {
  const { server } = lab;
  rmSync(`${server.dir}/demo`, { recursive: true, force: true });
  await inDatabase(server, 'postgres', async (query) => {
    // The copy of a failed import goes first, because its subscription uses a slot.
    for (const { name } of await query('select datname as name from pg_database where oid >= 16384 order by oid desc'))
      await dropDatabase(targetOn(server), String(name));
    await query('drop schema if exists kornak_import cascade');
    for (const { name } of await query('select oid::regrole::text as name from pg_roles where oid >= 16384'))
      await query(`drop role ${String(name)}`);
    for (const name of GRANTEES) await query(`create role ${identifier(name)}`);
  });
  await lab.change({ kind: 'create-database', name: DATABASE });
  await lab.createUser(OWNER, { database: DATABASE, access: 'owner' });
  await lab.createUser('stage');
  await server.sql(`alter role ${OWNER} replication`);
  await inDatabase(server, DATABASE, async (query) => {
    for (const statement of statements)
      await query(statement).catch((cause: unknown) => {
        throw new Error(`the generator wrote a statement that fails: ${reasonOf(cause)}: ${statement}`, { cause });
      });
  });
}

async function referenceOf({ server }: LoginServer, { probes }: Script): Promise<Facts> {
  const file = `${server.dir}/reference.dump`;
  await server.run('pg_dump', '--format=custom', '--no-sync', `--file=${file}`, DATABASE);
  await server.sql(`create database reference template template0 owner ${OWNER}`);
  await server.run('pg_restore', '--dbname=reference', file).catch((error: unknown) => {
    if (!reasonOf(error).includes('errors ignored on restore')) throw error;
  });
  return only(await factsOf(server, 'reference', probes), (key) => key !== 'ACL DATABASE');
}

/** If the dump's obstacle stops it, this adds the option that the error gives. */
async function restore({ lab, source }: Trial, request: DumpRestoreRequest): Promise<Partial<DumpRestored>> {
  const attempt = (body: DumpRestoreRequest): Promise<Partial<DumpRestored>> =>
    lab.restore(body).catch((error: unknown) => ({
      notes: doubtsIn(error),
      table: / as table (.*) in database /.exec(reasonOf(error))?.[1] ?? null,
    }));
  try {
    return await attempt({ ...source, ...request });
  } catch (error) {
    const [, name = ''] = shellWords(/--exclude-object .*/.exec(reasonOf(error))?.[0] ?? '') ?? [];
    if (!name.includes('obstacle')) throw error;
    const advised = { ...source, ...request, exclude_objects: [name] };
    const result = await attempt(advised);
    if (result.notes?.join().includes(name) !== true)
      throw new Error(`the result does not list ${name}`, { cause: error });
    return result;
  }
}

async function checkWhole(trial: Trial): Promise<Problems> {
  const { notes = [] } = await restore(trial, { as: 'copy' });
  return compareCopy(trial, 'copy', notes, () => true);
}

async function checkStaging(trial: Trial): Promise<Problems> {
  const { notes = [] } = await restore(trial, { as: 'staging', owner: 'stage' });
  const closed = (await inDatabase(trial.lab.server, DATABASE, (query) => query(CLOSED))).map(({ name }) =>
    String(name),
  );
  return [
    ...(await compareCopy(trial, 'staging', notes, (key) => !LEFT_OUT.test(key) && !key.startsWith('GRANT '))),
    ...(await wrongRights(trial, 'staging', 'stage', closed)),
  ];
}

async function checkImport(trial: Trial): Promise<Problems> {
  const { server } = trial.lab;
  const canFollow =
    server.version >= 16 && !trial.script.statements.some((text) => /lo_from_bytea|enable always/.test(text));
  const { notes } = await (canFollow && trial.chance.happens(0.7)
    ? followClone(trial)
    : acceptingGuesses(trial, (accepted) =>
        startImport(targetOn(server), { ...importRequest(trial, DATABASE), ...accepted }),
      ));
  return [
    ...(await compareCopy(trial, 'imported', notes, (key) => !LEFT_OUT.test(key))),
    ...(await wrongRights(trial, 'imported', 'imported_owner')),
  ];
}

/** An import stops for a generated column with other values. This accepts those that depend on a guessed path, as the error advises. */
async function acceptingGuesses<T>(
  { script }: Trial,
  run: (accepted: { accept_missing?: string[] }) => Promise<T>,
): Promise<T> {
  try {
    return await run({});
  } catch (error) {
    const columns = /other values here than at the source: (.*)/.exec(reasonOf(error))?.[1]?.split(', ');
    const isGuessed = (column: string): boolean => script.guesses.some(({ relation }) => column.includes(relation));
    if (columns?.every((column) => isGuessed(column)) !== true) throw error;
    return run({ accept_missing: columns });
  }
}

function importRequest({ lab }: Trial, source: string): ImportRequest {
  const url = `postgresql://${OWNER}@${encodeURIComponent(lab.server.dir)}/${source}`;
  return { url, password: OWNER, database: 'imported', jobs: 2, keep_grants: true };
}

/** The rows are written again while the import follows, so the subscription runs the tables' functions. The finish closes the source. */
async function followClone(trial: Trial): Promise<ImportResult> {
  const { server } = trial.lab;
  const target = targetOn(server);
  const step = { database: 'imported' };
  await server.sql(`create database clone template ${DATABASE} owner ${OWNER}`);
  await server.sql(`insert into pg_db_role_setting select (select oid from pg_database where datname = 'clone'), setrole, setconfig
    from pg_db_role_setting join pg_database d on d.oid = setdatabase where datname = '${DATABASE}'`);
  const started = await startImport(target, { ...importRequest(trial, 'clone'), follow: true });
  await inDatabase(server, 'clone', async (query) => {
    await query('set session_replication_role = replica');
    for (const { text } of await query(UPDATES)) await query(String(text));
  });
  await acceptingGuesses(trial, (accepted) => finishImport(target, { ...step, ...accepted }));
  await cleanUpImport(target, step);
  return started;
}

/** The relations that may have other values, because the result names their function. */
function guessedRelations({ guesses }: Script, notes: readonly string[] = []): readonly string[] {
  const named = notes.filter((note) => note.includes('is a guess')).join();
  return guesses.flatMap(({ relation, routine }) =>
    named.includes(`.${routine.bareName}(integer) (`) ? relation : [],
  );
}

async function compareCopy(
  { lab: { server }, script, original, reference }: Trial,
  database: string,
  notes: readonly string[],
  isKept: (key: string) => boolean,
): Promise<Problems> {
  const facts = new Map(await factsOf(server, database, script.probes));
  const problems: string[] = [];
  for (const { bareName, resolution, isEvaluated } of script.routines)
    for (const [key, definition] of only(facts, (it) => it.startsWith('FUNCTION ') && it.includes(bareName))) {
      // In any other case, an added path is a difference like any other.
      const mayGetPath = isEvaluated && resolution !== 'plain' && !ADDED_PATH.test(original.get(key) ?? '');
      if (!mayGetPath || !ADDED_PATH.test(definition)) continue;
      facts.set(key, definition.replace(ADDED_PATH, ''));
      if (!notes.some((note) => note.includes('fixed search_path') && note.includes(bareName)))
        problems.push(`${key}: the result does not name its path`);
    }
  // Like autovacuum, this has no search path.
  await inDatabase(server, database, async (query) => {
    await query("set search_path = ''");
    for (const { name } of await query(TABLES))
      await query(`analyze ${String(name)}; reindex table ${String(name)}`).catch((error: unknown) =>
        problems.push(`maintenance of ${String(name)} fails: ${reasonOf(error)}`),
      );
  });
  const guessed = guessedRelations(script, notes);
  const isCertain = (key: string): boolean => !(VALUES.test(key) && guessed.some((name) => key.includes(name)));
  const answers = only(original, (key) => key.startsWith('ANSWER ') && isCertain(key));
  const isCompared = (key: string): boolean => isKept(key) && isCertain(key);
  return [
    ...differences(only(original, isCompared), only(facts, isCompared), reference),
    ...problems,
    ...differences(answers, only(await answersOf(server, database, script.probes), isCertain)).map(
      (text) => `after REINDEX: ${text}`,
    ),
  ];
}

/** In a copy with a new owner, that role owns everything, and the copy's own groups have their rights on all but `closed`. */
async function wrongRights(
  { lab }: Trial,
  database: string,
  owner: string,
  closed: readonly string[] = [],
): Promise<Problems> {
  const rows = await inDatabase(lab.server, database, (query) =>
    query(
      `select oid::regclass::text as name from pg_class where oid >= 16384 and relkind in ('r', 'p', 'v', 'm')
        and (relowner <> $1::regrole or has_table_privilege('${OWNER}', oid, 'select') or has_table_privilege('${database}_ro', oid, 'insert')
          or case when oid::regclass::text = any($2) then has_table_privilege('${database}_ro', oid, 'select')
            else not (${MAY_BYPASS})
              and not (has_table_privilege('${database}_ro', oid, 'select') and has_table_privilege('${database}_rw', oid, 'insert')) end)
      union all select pg_describe_object(classid, objid, 0) from pg_shdepend join pg_database d on d.oid = dbid
        where datname = current_database() and deptype = 'o' and refobjid <> $1::regrole`,
      [owner, closed],
    ),
  );
  return rows.map(({ name }) => `${String(name)} has the wrong owner or rights`);
}

/** Restores a table under a new name, and then under its own, after the original was dropped or renamed. */
async function checkTable(trial: Trial): Promise<Problems> {
  const { lab, script, chance, original } = trial;
  const { server } = lab;
  const table = chance.pick(script.tables) ?? '';
  const probes = script.probes.filter((it) => it.table === table);
  const shape = await shapeOf(server, DATABASE, table);
  const run = (statement: string) => inDatabase(server, DATABASE, (query) => query(statement));
  const isKept = (key: string): boolean => !TIES.test(key);

  const unexplained = (found: Problems, { notes }: Partial<DumpRestored>): Problems =>
    guessedRelations(script, notes).some((name) => table.includes(name))
      ? found.filter((text) => !VALUES.test(text))
      : found;

  const first = await restore(trial, { table });
  const beside = first.table ?? '';
  const copied = unexplained(differences(only(shape, isKept), await shapeOf(server, DATABASE, beside)), first);
  await run(`drop table ${beside} cascade`);

  // A renamed partition would still take its parent's rows.
  const isRenamed = chance.happens(0.4) && !/part_\d+"$/.test(table);
  await run(isRenamed ? `alter table ${table} rename to damaged` : `drop table ${table} cascade`);
  const before = await factsOf(server, DATABASE, []);
  const second = await restore(trial, { table, as: table });
  const after = await factsOf(server, DATABASE, probes);
  const isOld = (key: string) => before.has(key);
  const isNew = (key: string) => after.has(key) && !before.has(key);
  // A parent's rows and indexes are complete again once its partition is back.
  const changed = differences(before, only(after, isOld)).filter((text) => !text.startsWith('VALID '));
  return [
    ...copied.map((text) => `${table} under a new name: ${text}`),
    ...[
      ...unexplained(differences(shape, await shapeOf(server, DATABASE, table)), second),
      ...unexplained(differences(only(original, isNew), only(after, isNew)), second).filter(
        (text) => !isRenamed || text.startsWith('ANSWER '),
      ),
      ...changed.map((text) => `changed another object: ${text}`),
    ].map((text) => `${table} after it was ${isRenamed ? 'renamed' : 'dropped'}: ${text}`),
  ];
}
