// The questions of `kornakctl setup init` about a database that will be imported, so that the first apply installs what it needs.
import { InvalidValue } from '../config/settings/declaration.ts';
import type { JsonRecord } from '../core/basics/json-record.ts';
import { NEWEST_MAJOR, OLDEST_MANAGED_MAJOR } from '../core/basics/major-versions.ts';
import { IMPORT_ERRORS } from '../errors/features/import.ts';
import { FOLLOWS_SINCE, setupLocale } from '../features/import/review.ts';
import { parseConnectionString } from '../features/import/source/connection-string.ts';
import { readSource } from '../features/import/source/defaults.ts';
import { isImportedExtension, readRequirements, type Requirements } from '../features/import/source/requirements.ts';
import { deadlineIn } from '../system/deadline.ts';
import { PROCESS_CLOCK } from '../system/process-clock.ts';
import { Refusal } from '../system/refusal.ts';
import { InvalidClusterFile } from './cluster-file/invalid-file.ts';
import { decodeClusterMap } from './cluster-file/read-cluster-file.ts';
import type { Interview } from './init-interview.ts';
import { wordsOf } from './init-machines.ts';

interface Source extends Requirements {
  /** Known from a connection string. */
  readonly database?: string | undefined;
}

const READ_MS = 15_000;
/** Also as a console shows it: "PostgreSQL 17.4-R1", or POSTGRES_17. */
const VERSION = /^(?:[a-z ]*postgres(?:ql)?[ _]?|v)?(\d{1,2})(?:\.\d+){0,2}(?:-\w+)?$/i;
const NO = /^(no?|none)$/i;

export async function moveIn(interview: Interview): Promise<JsonRecord> {
  const source = await describeSource(interview);
  if (source === undefined) return {};
  const version = await interview.untilValid(() => clusterVersion(source.version, interview));
  const name = await interview.untilValid(() => databaseName(source.database, interview));
  const locale = setupLocale(source.locale);
  const { extensions } = source;
  interview.note(
    `  Using the database and user ${name}, the locale ${locale ?? 'C.UTF-8'}, and ` +
      (extensions.length === 0 ? 'no extensions' : `the extensions ${extensions.join(', ')}`),
  );
  return {
    postgresql: { version },
    databases: { [name]: { ...(locale !== undefined && { locale }), extensions } },
  };
}

/** The source's name, unless the cluster file cannot have it, as with `postgres`. */
async function databaseName(ofSource: string | undefined, { file, ask }: Interview): Promise<string> {
  if (ofSource !== undefined && isUsableName(ofSource, file)) return ofSource;
  const name = await ask('  Its name in the new cluster', 'app');
  if (isUsableName(name, file)) return name;
  throw new InvalidValue('give a name of up to 57 letters, digits, hyphens and underscores that is not reserved');
}

function isUsableName(name: string, file: JsonRecord): boolean {
  try {
    return /^\w[\w-]*$/.test(name) && decodeClusterMap({ ...file, databases: { [name]: {} } }).databases[0] === name;
  } catch (error) {
    if (error instanceof InvalidClusterFile) return false;
    throw error;
  }
}

async function describeSource(interview: Interview): Promise<Source | undefined> {
  const { flags, ask, askHidden, untilValid } = interview;
  const answer = flags.moveIn ?? (await ask('Will you import an existing database (yes or no)', 'no'));
  if (NO.test(answer)) return undefined;
  if (VERSION.test(answer)) return fromAnswers(interview, answer);
  if (/[:=]/.test(answer)) return fromSource(answer, interview);
  if (!/^y(es)?$/i.test(answer)) throw new InvalidValue('must be yes, no, a version or a connection string');
  return untilValid(async () => {
    const text = await askHidden('  Its connection string (not shown or stored; empty to give its version instead)');
    return text.trim() === '' ? fromAnswers(interview) : fromSource(text, interview);
  });
}

/** A hosted database often admits only its own network, so an unreachable one is no mistake. */
async function fromSource(text: string, interview: Interview): Promise<Source> {
  const { url, password: given } = await readSource(text);
  if (text === interview.flags.moveIn && parseConnectionString(text).get('password'))
    throw new InvalidValue('--move-in takes no password; leave it out, and type it or set PGPASSWORD');
  const password = given ?? (await interview.askHidden('  Its password (not shown)'));
  const database = parseConnectionString(url).get('dbname');
  try {
    const login = { url, password: password || undefined };
    return { ...(await readRequirements(login, deadlineIn(PROCESS_CLOCK, READ_MS))), database };
  } catch (error) {
    if (!(error instanceof Refusal) || error.problem.code !== IMPORT_ERRORS.unreachable.code) throw error;
    interview.note(`  From this machine, init ${error.problem.message}\n  Only the nodes need to reach it.`);
    return { ...(await fromAnswers(interview)), database };
  }
}

async function fromAnswers({ ask, untilValid }: Interview, version?: string): Promise<Requirements> {
  const askVersion = async (): Promise<number> => parseVersion(await ask('  Its PostgreSQL version, such as 17'));
  return {
    version: version === undefined ? await untilValid(askVersion) : parseVersion(version),
    locale: await untilValid(async () =>
      parseLocale(await ask(String.raw`  Its locale, which psql's \l shows as Collate`, 'en_US.UTF-8')),
    ),
    extensions: wordsOf(await ask(String.raw`  Its extensions, which \dx lists`, 'none')).filter(
      (name) => !NO.test(name) && isImportedExtension(name),
    ),
  };
}

function parseLocale(text: string): string {
  if (/^(C|POSIX|[a-z]{2,3}_[A-Z]{2})(\.[\w-]+)?(@\w+)?$/.test(text)) return text;
  throw new InvalidValue('give a locale such as en_US.UTF-8 or C');
}

function parseVersion(text: string): number {
  const version = Number(VERSION.exec(text)?.[1]);
  if (version >= 9 && version <= NEWEST_MAJOR) return version;
  throw new InvalidValue(`give a PostgreSQL version up to ${NEWEST_MAJOR}, as the answer or with --move-in`);
}

/** The source's version, unless that could not follow the source during the import. */
async function clusterVersion(source: number, { ask, note }: Interview): Promise<number> {
  if (source >= FOLLOWS_SINCE) return source;
  note(
    `  It runs PostgreSQL ${source}. To import it while it stays in use, the cluster needs ${FOLLOWS_SINCE} or later.`,
  );
  const version = parseVersion(await ask("  The cluster's version", String(FOLLOWS_SINCE)));
  const oldest = Math.max(source, OLDEST_MANAGED_MAJOR);
  if (version < oldest) throw new InvalidValue(`the cluster needs PostgreSQL ${oldest} or later`);
  return version;
}
