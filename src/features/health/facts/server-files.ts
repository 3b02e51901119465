// Finds the mistakes in PostgreSQL's configuration files that would stop its next start.
// pg_file_settings cannot tell, because it shows a valid change that needs a restart as an error too.
import { isAbsolute, join, resolve } from 'node:path';
import { confNamesOf, configDirOf, confPathOf, programIn } from '../../../postgres/access/base/options.ts';
import { type FileSetting, inEffect, readSettings } from '../../../postgres/access/conf/read-settings.ts';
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
  const mistakes = code === 0 ? await missingLibraries(settings, lib) : mistakesIn(stderr, settings);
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
    const places = name.includes('/') ? [name] : searched.map((dir) => `${dir}/${name}`);
    const paths = places.map((place) => place.replace(/^\$libdir/, () => libDir));
    if (!paths.every((path) => isAbsolute(path))) continue;
    const found = await Promise.all(paths.flatMap((path) => [exists(path), exists(`${path}.so`)]));
    if (!found.includes(true))
      mistakes.push({ file, problem: `shared_preload_libraries names "${name}", which is not installed` });
  }
  return mistakes;
}
