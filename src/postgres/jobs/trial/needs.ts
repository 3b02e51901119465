// Checks the requirements on this host and this data that a scratch cluster cannot test.
import { dirname, resolve } from 'node:path';
import { versionFacts } from '../../../core/basics/major-versions.ts';
import type { ServerParameter } from '../../../core/settings/server-parameters.ts';
import { type Deadline, within } from '../../../system/deadline.ts';
import { bindBriefly } from '../../../system/tcp-probe.ts';
import type { PostgresOptions } from '../../access/base/options.ts';
import { runProgram, shellTest } from '../../../system/run-program.ts';
import { TLS_FILES } from '../../access/conf/tls-files.ts';
import { isMadeByRoot } from '../../access/programs/server-directories.ts';
import { localPlace } from '../../access/sql/sql-places.ts';
import { exists } from '../../../system/write-file.ts';
import type { Catalogue } from './catalogue.ts';
import { type TrialPlace, valueIn } from './trial-place.ts';

/** Absolute paths by parameter name. Empty if TLS is off. */
export async function tlsFiles(place: TrialPlace, confPath: string): Promise<Readonly<Record<string, string>>> {
  const files: Record<string, string> = {};
  if ((await valueIn(place, confPath, 'ssl')) !== 'on') return files;
  for (const name of Object.keys(TLS_FILES)) {
    const path = (await valueIn(place, confPath, name)) ?? '';
    if (path !== '') files[name] = resolve(place.options.dataDir, path);
  }
  return files;
}

export async function unreadable(
  place: TrialPlace,
  files: Readonly<Record<string, string>>,
): Promise<string | undefined> {
  for (const [name, path] of Object.entries(files)) {
    if (await isAllowed(place, '-r', path)) continue;
    const isThere = await exists(path).catch(() => true);
    return `${name}: ${isThere ? `the PostgreSQL user cannot read ${path}` : `there is no file ${path}`}`;
  }
  return undefined;
}

/** `made` lists the directories that the agent creates if they are missing. The server creates the log directory. */
export async function unwritable(
  place: TrialPlace,
  confPath: string,
  made: readonly string[],
): Promise<string | undefined> {
  const { dataDir } = place.options;
  const collects = (await valueIn(place, confPath, 'logging_collector')) === 'on';
  const logs = collects ? [(await valueIn(place, confPath, 'log_directory')) ?? ''] : [];
  for (const given of [...made, ...logs]) {
    const path = resolve(dataDir, given);
    const isThere = await exists(path).catch(() => true);
    if (!isThere && isMadeByRoot(path, place.options)) continue;
    if (!(await isAllowed(place, '-w', await nearestExisting(path))))
      return `the PostgreSQL user cannot ${isThere ? 'write to' : 'create'} the directory ${path}`;
  }
  return undefined;
}

async function nearestExisting(path: string): Promise<string> {
  return (await exists(path).catch(() => true)) ? path : nearestExisting(dirname(path));
}

async function isAllowed({ options, deadline }: TrialPlace, flag: '-r' | '-w', path: string): Promise<boolean> {
  return (await runProgram({ ...shellTest(flag, path), runAs: options.runAs, deadline })).code !== 1;
}

/** The port that the running server already uses counts as available. */
export async function unbindable(
  { options, deadline }: TrialPlace,
  wanted: PostgresOptions,
): Promise<string | undefined> {
  const port = wanted.port === localPlace(options).port ? 0 : wanted.port;
  for (const host of wanted.listenAddresses.split(',').filter((each) => each !== '')) {
    const code = await bindError(host, port, deadline);
    if (code !== undefined) return `postgresql.listen: cannot listen on ${host}:${wanted.port} (${code})`;
  }
  return undefined;
}

function bindError(host: string, port: number, deadline: Deadline): Promise<string | undefined> {
  const failure = bindBriefly(host === '*' ? { port } : { host, port }).then(
    () => undefined,
    (error: NodeJS.ErrnoException) => error.code ?? error.message,
  );
  return within(failure, deadline);
}

/** A server does not start if its settings do not allow its existing slots. */
export function slotConflict(
  { slots }: Catalogue,
  parameters: ReadonlyMap<string, ServerParameter>,
  major: number,
): string | undefined {
  if (slots.length > Number(parameters.get('max_replication_slots')?.text))
    return `max_replication_slots: this server has ${slots.length} slots`;
  const needsLogical = slots.includes('logical') && versionFacts(major).decodesAt === 'logical';
  const isTooLow = needsLogical && parameters.get('wal_level')?.text !== 'logical';
  return isTooLow ? 'wal_level: this server has logical slots; drop them first' : undefined;
}
