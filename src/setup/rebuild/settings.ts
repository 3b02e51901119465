// Carries the lost cluster's settings over to the new machines. What the operator's file states always wins. Pure.
import { DEFAULT_FULL_BACKUPS } from '../../config/features/backup.ts';
import { isRecord, type JsonRecord } from '../../core/basics/json-record.ts';
import { siteNames } from '../../core/model/sites.ts';
import { booleanFromWord } from '../../core/settings/boolean-word.ts';
import { HIDDEN } from '../../core/settings/mask.ts';
import { mergePatch } from '../../core/settings/merge-patch.ts';
import { integerFromText } from '../../core/settings/quantity.ts';
import { REBUILD_ERRORS } from '../../errors/features/rebuild.ts';
import type { SavedSettings } from '../../features/backup/saved-settings.ts';
import { Refusal } from '../../system/refusal.ts';
import { withSecrets } from '../cluster-file/feature-sections.ts';
import { decodeClusterMap } from '../cluster-file/read-cluster-file.ts';
import { secretLine, type Secrets } from '../render/secrets.ts';
import type { Blueprint } from '../render/blueprint.ts';
import { configPatch, type ConfigSource, initialConfig, parametersIn, statedKeys } from '../render/dynamic-config.ts';
import {
  leafPaths,
  mapAt,
  type Path,
  pathsOf,
  valueAt,
  withoutPaths,
  withValue,
} from '../cluster-file/setting-paths.ts';
import { proposeTuning } from '../../features/admin/tune/propose.ts';
import type { Source } from './on-node.ts';
import { OUTWARD_SETTINGS } from '../observe/rebuild-record.ts';

export interface Completed {
  readonly file: JsonRecord;
  /** The keys that were added, and those that were not with the reason. */
  readonly added: readonly string[];
  readonly leftOut: readonly string[];
}

interface RestoredConfig {
  readonly config: JsonRecord;
  readonly notes: readonly string[];
}

type Repository = Source['repositories'][number];
type Candidate = readonly [Path, unknown];

/** These are completed key by key, in this order because a later one may depend on an earlier one. */
const MERGED = ['apt', 'postgresql', 'databases', 'users', 'proxy', 'backup'];
const PER_REPOSITORY = ['schedule', 'retention', 'drill'];
const REPOSITORY_ACCESS = ['repository', 'subdirectory', 'stanza', 'encrypt', 'passphrase', 'passphrase_file'];
const NEVER_TAKEN = pathsOf(
  'cluster',
  'nodes',
  'ssh',
  'secrets',
  'postgresql.version',
  ...[...PER_REPOSITORY, ...REPOSITORY_ACCESS, 'second'].map((key) => `backup.${key}`),
);
/** A copy's file must stay harmless even if it is applied to new machines without --from-backup. */
const NOT_FOR_COPIES = [...pathsOf('alerts', 'proxy.virtual_ip', 'proxy.load_balancer'), ...OUTWARD_SETTINGS];
const OF_OLD_MACHINES = new Set(['etcd', 'proxy.hosts']);
const NOT_CARRIED_OVER = pathsOf(
  'pause',
  'standby_cluster',
  'kornak.etcd_sites',
  ...REPOSITORY_ACCESS.flatMap((key) => [`kornak.backup.${key}`, `kornak.backup.second.${key}`]),
);

export function savedIn({ repositories }: Source): SavedSettings | undefined {
  return repositories.map(({ saved }) => saved).find(Boolean);
}

export function describesCopy(file: JsonRecord): boolean {
  return booleanFromWord(valueAt(file, ['backup', 'read_only'])) === true;
}

/** A setting that cannot be taken over is left out, so that it does not hold up the restore. */
export function completeFile(given: JsonRecord, source: Source, secrets: Secrets): Completed {
  const old = savedIn(source)?.file ?? {};
  const added: string[] = [];
  const leftOut: string[] = [];
  let file = given;
  for (const [path, value] of [
    ...sectionsOf(withoutPaths(old, describesCopy(given) ? NOT_FOR_COPIES : [])),
    ...source.repositories.flatMap((each) => policiesOf(each, 'file')),
  ]) {
    if (value === undefined || valueAt(file, path) !== undefined) continue;
    const key = path.join('.');
    const next = withValue(file, path, value);
    const reason = whyNotUsable(key, value, secrets) ?? (isValid(next) ? undefined : 'it does not fit the new hosts');
    if (reason === undefined) {
      file = next;
      added.push(key);
    } else leftOut.push(`${key} (${reason})`);
  }
  if (repositoryCount(old) > repositoryCount(given)) leftOut.push('the other repository (it may have newer WAL)');
  return { file, added, leftOut };
}

function repositoryCount(file: JsonRecord): number {
  return pathsOf('backup.repository', 'backup.second.repository').filter((path) => valueAt(file, path)).length;
}

function sectionsOf(old: JsonRecord): readonly Candidate[] {
  const file = withoutPaths(old, NEVER_TAKEN);
  const paths = [
    ...Object.keys(file).flatMap((key) => (MERGED.includes(key) ? [] : [[key]])),
    ...MERGED.flatMap((section) => Object.keys(mapAt(file, [section])).map((key) => [section, key])),
  ];
  return paths.map((path) => [path, valueAt(file, path)]);
}

function sectionOf({ isSecond }: { readonly isSecond: boolean }): Path {
  return isSecond ? ['backup', 'second'] : ['backup'];
}

/** They follow their repository, because the former second one may now be the first. */
function policiesOf(repository: Repository, document: 'file' | 'config'): readonly Candidate[] {
  const { saved } = repository;
  const top = document === 'config' ? ['kornak'] : [];
  const old = saved === undefined ? {} : mapAt(saved[document], [...top, ...sectionOf(saved)]);
  return PER_REPOSITORY.map((key) => [[...top, ...sectionOf(repository), key], old[key]]);
}

/** /config for the new cluster. A repository whose retention is unknown keeps its number of full backups. */
export function configFor(source: Source, base: Pick<Blueprint, 'spec' | 'hardware'>): RestoredConfig {
  let config = savedIn(source)?.config ?? initialConfig(base);
  for (const repository of source.repositories) {
    for (const [path, value] of policiesOf(repository, 'config'))
      config = value === undefined ? withoutPaths(config, [path]) : withValue(config, path, value);
    const full = repository.fullBackupsMs.length;
    if (repository.saved === undefined && full > DEFAULT_FULL_BACKUPS)
      config = withValue(config, ['kornak', ...sectionOf(repository), 'retention'], { full });
  }
  return restoredConfig(config, base);
}

/** Throws Refusal if the new cluster would expire backups that the original kept. */
export function checkRetention(source: Source, base: Pick<Blueprint, 'spec' | 'hardware'>): void {
  const { config } = configFor(source, base);
  for (const { location: repository, fullBackupsMs, saved, isSecond } of source.repositories) {
    const count = fullBackupsMs.length;
    const key = [...sectionOf({ isSecond }), 'retention'].join('.');
    const kept = keptBy({ file: { backup: base.spec.backup }, config, isSecond }, fullBackupsMs);
    if (kept < (saved === undefined ? count : keptBy(saved, fullBackupsMs)))
      throw new Refusal(REBUILD_ERRORS.shorterRetention({ repository, kept, count, key }));
  }
}

/** As of the newest full backup. A retention by time also keeps the last one from before its period. */
function keptBy(settings: Omit<SavedSettings, 'version'>, fullBackupsMs: readonly number[]): number {
  const path = [...sectionOf(settings), 'retention'];
  const { days, full = DEFAULT_FULL_BACKUPS } = mergePatch(
    mapAt(settings.config, ['kornak', ...path]),
    mapAt(settings.file, path),
  ).value;
  const sinceMs = (fullBackupsMs.at(-1) ?? 0) - Number(days) * 86_400_000;
  return Math.min(
    fullBackupsMs.length,
    days === undefined ? Number(full) : fullBackupsMs.filter((ms) => ms >= sinceMs).length + 1,
  );
}

function isMasked(value: unknown): boolean {
  return JSON.stringify(value).includes(HIDDEN);
}

function whyNotUsable(key: string, value: unknown, secrets: Secrets): string | undefined {
  if (OF_OLD_MACHINES.has(key) && isRecord(value)) return 'it names the old machines';
  // Whoever has a node's key can write the saved file, and root would install from the address in it.
  if (key.startsWith('apt.') && typeof value !== 'boolean') return 'only your own file may name a source of packages';
  if (isMasked(value)) return 'it contained a secret';
  const missing: string[] = [];
  withSecrets({ value }, (name) => {
    if (secretLine(secrets, name) === '') missing.push(name);
    return name;
  });
  return missing.length === 0 ? undefined : `it needs the secret ${missing.join(' and ')}`;
}

function isValid(file: JsonRecord): boolean {
  try {
    decodeClusterMap(file);
    return true;
  } catch (error) {
    if (error instanceof Refusal) return false;
    throw error;
  }
}

/** Fits the original's /config to the new machines and the file. */
export function restoredConfig(old: JsonRecord, source: ConfigSource): RestoredConfig {
  const { spec, hardware } = source;
  const isRehearsal = spec.rebuild?.isRehearsal === true;
  const usable = withoutPaths(old, [
    ...NOT_CARRIED_OVER,
    ...(isRehearsal ? OUTWARD_SETTINGS : []),
    ...(siteNames(spec.hosts).length > 1 ? [] : pathsOf('synchronous_cross_site', 'kornak.preferred_site')),
  ]);
  const masked = leafPaths(usable).filter((path) => isMasked(valueAt(usable, path)));
  const tuning = retuning(parametersIn(usable), { spec, hardware });
  const { value: kept } = mergePatch(withoutPaths(usable, masked), { postgresql: { parameters: tuning ?? {} } });
  const { value } = mergePatch(kept, configPatch(kept, { ...source, dynamicKeys: statedKeys(spec) }));
  const lost = masked.filter((path) => valueAt(value, path) === undefined).map((path) => path.join('.'));
  return {
    // This also holds if the members' files are changed by hand.
    config: isRehearsal ? withValue(value, ['kornak', 'backup', 'read_only'], true) : value,
    notes: [
      ...(lost.length === 0
        ? []
        : [`These settings contained secrets. Set them again with "kornakctl edit-config": ${lost.join(', ')}.`]),
      ...(tuning === undefined
        ? []
        : [
            'The old shared_buffers is too large for these machines, so the parameters that the file does not state are tuned again.',
          ]),
    ],
  };
}

/** Undefined unless the old settings would take more than half of the memory. */
function retuning(
  parameters: JsonRecord,
  { spec, hardware }: Pick<Blueprint, 'spec' | 'hardware'>,
): JsonRecord | undefined {
  const bytes = (integerFromText(parameters['shared_buffers'], '8kB') ?? 0) * 8192;
  if (hardware === undefined || bytes <= hardware.memoryBytes / 2) return undefined;
  const maxConnections = Number(parameters['max_connections']) || 100;
  const tuning = proposeTuning({ hardware, workload: spec.postgres.workload, maxConnections });
  return Object.fromEntries(tuning.map(({ name, value }) => [name, value]));
}
