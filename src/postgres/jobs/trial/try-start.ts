// Tests whether PostgreSQL would start with a set of settings, running one check after another until one fails.
import { join, resolve } from 'node:path';
import { MIB } from '../../../core/basics/magnitudes.ts';
import { sizeText } from '../../../core/model/units.ts';
import type { SettingMap } from '../../../core/settings/read-settings.ts';
import type { RoleSettings } from '../../../core/settings/role-settings.ts';
import type { ServerParameter } from '../../../core/settings/server-parameters.ts';
import type { Means, TrialLine } from '../../../core/config-change/settings-trial.ts';
import { directoriesOf, parametersOf } from '../../access/conf/configuration-files.ts';
import { managedFiles } from '../../access/conf/managed-files.ts';
import { configDirOf, confNamesOf, type PostgresOptions } from '../../access/base/options.ts';
import { confLine } from '../../access/conf/postgresql-conf.ts';
import type { Catalogue } from './catalogue.ts';
import { REPLACED_BY_HOSTS, withAbsolutePaths } from './hosts-file.ts';
import { checkHugePages, type ScratchSettings } from './huge-pages.ts';
import { lockedOut } from './locked-out.ts';
import { memoryBytes } from '../../access/processes/memory.ts';
import { slotConflict, tlsFiles, unbindable, unreadable, unwritable } from './needs.ts';
import {
  isolatingArguments,
  startErrorOf,
  makeScratch,
  SCRATCH_HBA,
  type ScratchOutcome,
  startScratch,
} from './scratch-cluster.ts';
import { askPostgres, putFile, type TrialPlace, valueIn } from './trial-place.ts';

/** The complete settings of a server in one role. */
export interface Candidate {
  readonly options: PostgresOptions;
  readonly sharedParameters: SettingMap;
  readonly role: RoleSettings;
}

interface Trial {
  /** The cheap ones first. */
  readonly checks: readonly Check[];
  readonly scratch: ScratchSettings;
}

type Check = () => TrialLine | Promise<TrialLine>;
type Parameters = ReadonlyMap<string, ServerParameter>;

const BLOCK_BYTES = 8_192;
/** Small values for the settings that use the most memory. */
const SMALL = [
  '--shared_buffers=16MB',
  '--wal_buffers=1MB',
  '--max_connections=100',
  '--max_locks_per_transaction=64',
  '--max_pred_locks_per_transaction=64',
  '--max_prepared_transactions=0',
];

/** `former` is the current configuration. A check that fails in the same way with it is not blamed on the change. */
export async function tryStart(
  place: TrialPlace,
  catalogue: Catalogue | undefined,
  wanted: Candidate,
  former: Candidate,
): Promise<readonly TrialLine[]> {
  if (isHarmless(place, catalogue, wanted, former))
    return [
      verdict('postgres -C', await parseError(place, await putConf(place, wanted))),
      { means: 'scratch start', outcome: 'skipped', text: 'the changed settings cannot prevent a start' },
    ];
  const lines: TrialLine[] = [];
  const { checks, scratch } = await trialOf(place, catalogue, wanted);
  const formerTrial = (): Promise<Trial> => trialOf(place, catalogue, former);
  for (const [index, check] of checks.entries()) {
    const line = await check();
    const before = line.outcome === 'refused' ? await (await formerTrial()).checks[index]?.() : undefined;
    if (before?.text === line.text)
      lines.push({ ...line, outcome: 'skipped', text: `the current settings fail in the same way: ${line.text}` });
    else if (line.outcome === 'refused') return [...lines, line];
    else lines.push(line);
  }
  const hugePages = await checkHugePages(place, scratch, async () => (await formerTrial()).scratch);
  return hugePages === undefined ? lines : [...lines, hugePages];
}

async function trialOf(place: TrialPlace, catalogue: Catalogue | undefined, candidate: Candidate): Promise<Trial> {
  const { options } = candidate;
  const parameters = parametersFor(place, candidate);
  const confPath = await putConf(place, candidate);
  const elsewhere = ownAccessFiles(candidate, parameters);
  const hba = 'hba_file' in elsewhere ? [] : accessLines(candidate)[0];
  const files = { ...(await usedTlsFiles(place, confPath, candidate)), ...elsewhere };
  const buffersBytes = Number((await valueIn(place, confPath, 'shared_buffers')) ?? 0) * BLOCK_BYTES;
  const named = Object.entries({ ...files, ...(await putAccessFiles(place, candidate)) });
  const args = [...named.map(([name, path]) => `--${name}=${path}`), ...isolatingArguments(place)];
  const scratch = { confPath, args, buffersBytes };
  const checks: readonly Check[] = [
    () =>
      verdict(
        'rules',
        (catalogue && slotConflict(catalogue, parameters, place.binaries.majorVersion)) ?? lockedOut(hba, options),
      ),
    async () => verdict('postgres -C', await parseError(place, confPath)),
    async () =>
      verdict(
        'files',
        (await unreadable(place, files)) ?? (await unwritable(place, confPath, directoriesOf(parameters))),
      ),
    async () => verdict('addresses', await unbindable(place, options)),
    () => verdict('memory', aboveMemory('shared_buffers', buffersBytes)),
    async () => ({ means: 'scratch start', ...(await scratchStart(place, scratch)) }),
  ];
  return { checks, scratch };
}

async function scratchStart(
  place: TrialPlace,
  { confPath, args, buffersBytes }: ScratchSettings,
): Promise<ScratchOutcome> {
  const obstacle = await makeScratch(place);
  if (obstacle !== undefined) return { outcome: 'skipped', text: obstacle };
  // Available from version 15, unless the start would fail before allocating shared memory.
  const megabytes = await valueIn(place, confPath, 'shared_memory_size', args).catch(() => undefined);
  const bytes = megabytes === undefined ? buffersBytes : Number(megabytes) * MIB;
  const tooMuch = aboveMemory('shared memory', bytes);
  if (tooMuch !== undefined) return { outcome: 'refused', text: tooMuch };
  if (bytes <= memoryBytes().spare) return startScratch(place, confPath, args);
  const small = await startScratch(place, confPath, [...args, ...SMALL]);
  if (small.outcome !== 'passed') return small;
  return {
    outcome: 'skipped',
    text: `${sizeText(bytes)} of memory cannot be spared for a test; PostgreSQL starts with smaller memory settings`,
  };
}

function aboveMemory(what: string, bytes: number): string | undefined {
  const { all } = memoryBytes();
  return bytes > all
    ? `${what}: ${sizeText(bytes)} is more than the ${sizeText(all)} of memory on this host`
    : undefined;
}

function verdict(means: Means, why: string | undefined): TrialLine {
  return { means, outcome: why === undefined ? 'passed' : 'refused', text: why ?? '' };
}

async function parseError(place: TrialPlace, confPath: string): Promise<string | undefined> {
  const { code, stderr } = await askPostgres(place, confPath, 'port');
  return code === 1 ? startErrorOf(stderr) : undefined;
}

/** Whether the only changes are to parameters that any session could set. */
function isHarmless(
  place: TrialPlace,
  catalogue: Catalogue | undefined,
  wanted: Candidate,
  former: Candidate,
): boolean {
  const startRelevant = (candidate: Candidate): string => {
    const parameters = [...parametersFor(place, candidate)]
      .filter(([name]) => catalogue?.parameters.get(name)?.context !== 'user' || name.endsWith('_libraries'))
      .map(([name, { text }]) => [name, text]);
    return JSON.stringify([
      parameters,
      accessLines(candidate),
      hostsLines(place, candidate),
      candidate.options.customConf,
    ]);
  };
  return startRelevant(wanted) === startRelevant(former);
}

function parametersFor({ binaries }: TrialPlace, { options, sharedParameters, role }: Candidate): Parameters {
  const settings = {
    parameters: sharedParameters,
    pgHba: undefined,
    pgIdent: undefined,
    syncNames: undefined,
    managesSync: false,
  };
  return parametersOf(options, settings, binaries.majorVersion, role.parameters).parameters;
}

/** Includes the base file before the settings and postgresql.auto.conf after them, as the real configuration does. */
function putConf(place: TrialPlace, candidate: Candidate): Promise<string> {
  const { options } = candidate;
  const all = [...parametersFor(place, candidate).values()];
  const lines = (onCommandLine: boolean): readonly string[] =>
    all.filter((each) => each.onCommandLine === onCommandLine).map(({ name, text }) => confLine(name, text));
  const basePath = resolve(configDirOf(options), options.customConf ?? confNamesOf(options).base);
  return putFile(place, 'postgresql.conf', [
    confLine(options.customConf === undefined ? 'include_if_exists' : 'include', basePath),
    ...lines(false),
    confLine('include_if_exists', join(options.dataDir, 'postgresql.auto.conf')),
    ...lines(true),
  ]);
}

function accessLines({ options, role }: Candidate): readonly [hba: readonly string[], ident: readonly string[]] {
  return [role.pgHba ?? options.pgHba ?? [], role.pgIdent ?? options.pgIdent ?? []];
}

function hostsLines(place: TrialPlace, candidate: Candidate): readonly string[] | undefined {
  const { options, role } = candidate;
  return managedFiles(options, role, parametersFor(place, candidate), place.binaries.majorVersion).hostsLines;
}

async function usedTlsFiles(
  place: TrialPlace,
  confPath: string,
  candidate: Candidate,
): Promise<Readonly<Record<string, string>>> {
  const files = await tlsFiles(place, confPath);
  if (hostsLines(place, candidate) === undefined || (await valueIn(place, confPath, 'ssl_sni')) !== 'on') return files;
  return Object.fromEntries(Object.entries(files).filter(([name]) => !REPLACED_BY_HOSTS.includes(name)));
}

/** Lines that refer to other files are skipped, because those paths are relative to the real file. */
function selfContained(lines: readonly string[]): readonly string[] {
  return lines.filter((line) => !/[\s,]@|^\s*include/.test(line));
}

async function putAccessFiles(place: TrialPlace, candidate: Candidate): Promise<Readonly<Record<string, string>>> {
  const [hba = [], ident = []] = accessLines(candidate).map(selfContained);
  const configured = hostsLines(place, candidate);
  const hosts = configured && selfContained(configured).map((line) => withAbsolutePaths(line, place.options.dataDir));
  return {
    hba_file: await putFile(place, 'pg_hba.conf', [SCRATCH_HBA, ...hba]),
    ident_file: await putFile(place, 'pg_ident.conf', ident),
    ...(hosts && { hosts_file: await putFile(place, 'pg_hosts.conf', hosts) }),
  };
}

/** A custom hba_file must exist. */
function ownAccessFiles({ options }: Candidate, parameters: Parameters): Readonly<Record<string, string>> {
  const path = parameters.get('hba_file')?.text;
  return path === undefined || path === join(configDirOf(options), 'pg_hba.conf') ? {} : { hba_file: path };
}
