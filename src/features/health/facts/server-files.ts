// Finds the mistakes in PostgreSQL's configuration files that would stop its next start.
// pg_file_settings cannot tell, because it shows a valid change that needs a restart as an error too.
import { stat } from 'node:fs/promises';
import { isAbsolute, join, resolve } from 'node:path';
import { booleanFromWord } from '../../../core/settings/boolean-word.ts';
import { confNamesOf, configDirOf, confPathOf, programIn } from '../../../postgres/access/base/options.ts';
import { type FileSetting, inEffect, readSettings } from '../../../postgres/access/conf/read-settings.ts';
import { TLS_FILES } from '../../../postgres/access/conf/tls-files.ts';
import { PLAIN_LOG_ARGUMENTS } from '../../../postgres/jobs/trial/trial-place.ts';
import type { Deadline } from '../../../system/deadline.ts';
import { runProgram } from '../../../system/run-program.ts';
import { exists } from '../../../system/write-file.ts';
import type { LocalMember } from '../../feature.ts';
import { selectRow } from '../../query.ts';

export interface FileMistake {
  readonly file: string;
  /** Without the value, which may be a secret. */
  readonly problem: string;
}

export type ServerPlace = Pick<LocalMember, 'config' | 'dataDir' | 'runAs' | 'sql'>;
type Settings = ReadonlyMap<string, FileSetting>;

const SQL_MS = 2_500;
const DIRECTORIES = `select max(setting) filter (where name = 'BINDIR') as bin, max(setting) filter (where name = 'PKGLIBDIR') as lib from pg_config`;

/** The generated file, which includes the others, then the base file, and the file of ALTER SYSTEM. */
export function serverFiles(member: ServerPlace): readonly [conf: string, base: string, auto: string] {
  const location = { ...member.config().postgresql, dataDir: member.dataDir };
  return [
    resolve(confPathOf(location)),
    resolve(configDirOf(location), confNamesOf(location).base),
    join(member.dataDir, 'postgresql.auto.conf'),
  ];
}

/** Has the running server's program read the files as a start would. Rejects if it gives no verdict. */
export async function serverFileMistakes(member: ServerPlace, deadline: Deadline): Promise<readonly FileMistake[]> {
  const { bin, lib } = await member.sql({ timeoutMs: SQL_MS }, (query) =>
    selectRow<Record<'bin' | 'lib', string>>(query, DIRECTORIES),
  );
  const [conf, base, auto] = serverFiles(member);
  const { code, stderr } = await runProgram({
    program: programIn(bin, 'postgres', member.config().postgresql),
    args: ['-C', 'port', '-D', member.dataDir, `--config-file=${conf}`, ...PLAIN_LOG_ARGUMENTS],
    runAs: member.runAs,
    deadline,
  });
  if (code !== 0 && code !== 1) throw new Error('postgres -C gave no verdict');
  const settings = inEffect((await Promise.all([conf, auto].map((file) => readSettings(file).catch(() => [])))).flat());
  const mistakes =
    code === 0
      ? [...(await missingLibraries(settings, lib)), ...(await unusableTlsFiles(settings, member.dataDir, conf))]
      : mistakesIn(stderr, settings);
  // Before each start, the agent writes the generated file again, and replaces a missing base file.
  return mistakes.filter(({ file, problem }) => file !== conf && !(file === base && problem.includes('No such file')));
}

function mistakesIn(stderr: string, settings: Settings): readonly FileMistake[] {
  const [, blamed] = /^FATAL: {2}configuration file "(.*)" contains errors/m.exec(stderr) ?? [];
  return [...stderr.matchAll(/^LOG: {2}(?!skipping )(.*)/gm)].flatMap(([, message = '']) => {
    const text = message.replace(/, near .*|(?<=parameter "[^"]*"): .*/, '');
    const [, name = ''] = /parameter "([^"]*)"/.exec(text) ?? [];
    const [, file = settings.get(name.toLowerCase())?.file ?? blamed] = /(?:file|directory) "([^"]*)"/.exec(text) ?? [];
    return file === undefined ? [] : { file, problem: text.replace(/ in file "[^"]*"/, ' in') };
  });
}

/** `postgres -C` loads no library. */
async function missingLibraries(settings: Settings, libDir: string): Promise<readonly FileMistake[]> {
  const { value = '', file = '' } = settings.get('shared_preload_libraries') ?? {};
  const searched = (settings.get('dynamic_library_path')?.value ?? '$libdir').split(':');
  const mistakes: FileMistake[] = [];
  for (const [bare, name = bare.trimEnd()] of value.matchAll(/"([^"]*)"|[^\s,][^,]*/g)) {
    if (name === '') {
      mistakes.push({
        file,
        problem: `shared_preload_libraries has an empty library name, which is how ALTER SYSTEM stores ''`,
      });
      continue;
    }
    const places = name.includes('/') ? [name] : searched.map((dir) => `${dir}/${name}`);
    const paths = places.map((place) => place.replace(/^\$libdir/, () => libDir));
    if (!paths.every((path) => isAbsolute(path))) continue;
    const found = await Promise.all(paths.flatMap((path) => [exists(path), exists(`${path}.so`)]));
    if (!found.includes(true))
      mistakes.push({ file, problem: `shared_preload_libraries names "${name}", which is not installed` });
  }
  return mistakes;
}

/** Blames the file with the user's setting. If the agent has written the settings to `conf`, it blames the TLS file. */
async function unusableTlsFiles(settings: Settings, dataDir: string, conf: string): Promise<readonly FileMistake[]> {
  const isOn = (name: string): boolean => booleanFromWord(settings.get(name)?.value) === true;
  // With ssl_sni, PostgreSQL 19 can take its certificates from another file.
  if (!isOn('ssl') || isOn('ssl_sni')) return [];
  const mistakes: FileMistake[] = [];
  for (const [name, usual] of Object.entries(TLS_FILES)) {
    const { value = usual, file = settings.get('ssl')?.file ?? conf } = settings.get(name) ?? {};
    const path = resolve(dataDir, value);
    // The server may be allowed into a directory that is closed to this process.
    if (value === '' || (await exists(path).catch(() => true))) continue;
    mistakes.push(
      file === conf
        ? { file: path, problem: `ssl is on and ${name} names this file, but it does not exist` }
        : { file, problem: `ssl is on, but ${name} names "${path}", which does not exist` },
    );
  }
  return [...mistakes, ...(await refusedKey(settings, dataDir))];
}

async function refusedKey(settings: Settings, dataDir: string): Promise<readonly FileMistake[]> {
  const file = resolve(dataDir, settings.get('ssl_key_file')?.value ?? TLS_FILES.ssl_key_file);
  const problem = await keyProblem(file, dataDir);
  return problem === undefined ? [] : [{ file, problem }];
}

/** PostgreSQL runs as the owner of its data directory. It takes a private key of that account, or one of root that a group can read. */
async function keyProblem(path: string, dataDir: string): Promise<string | undefined> {
  const [key, directory] = await Promise.all([path, dataDir].map((each) => stat(each).catch(() => undefined)));
  if (key === undefined || directory === undefined) return undefined;
  if (!key.isFile()) return 'the TLS key is not a regular file';
  const isOwn = key.uid === directory.uid;
  if (!isOwn && key.uid !== 0) return "the TLS key must belong to PostgreSQL's account or to root; change its owner";
  const found = `the TLS key has the mode ${(key.mode & 0o777).toString(8).padStart(4, '0')}`;
  if ((key.mode & (isOwn ? 0o077 : 0o037)) !== 0)
    return `${found}, which PostgreSQL refuses; change it to ${isOwn ? '0600' : '0640'}`;
  const readBit = isOwn ? 0o400 : 0o040;
  return (key.mode & readBit) === 0
    ? `${found}, so PostgreSQL cannot read it; give it to PostgreSQL's account, with the mode 0600`
    : undefined;
}
