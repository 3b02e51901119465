// The firewall, the backups' passphrase and the pooled port's rules that a cluster gets if its file says nothing about them. Only a new
// cluster gets them, so the secrets directory and the hosts tell which clusters have them.
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { BUCKET_TYPES } from '../../config/features/backup-repository.ts';
import { readYaml } from '../../config/yaml/yaml-file.ts';
import { isRecord, type JsonRecord } from '../../core/basics/json-record.ts';
import { booleanFromWord } from '../../core/settings/boolean-word.ts';
import { REBUILD_ERRORS } from '../../errors/features/rebuild.ts';
import { PREFLIGHT_ERRORS } from '../../errors/features/preflight.ts';
import type { Problem } from '../../errors/problem.ts';
import { generatePassword } from '../../postgres/access/sql/password-verifier.ts';
import { Refusal } from '../../system/refusal.ts';
import { storedFile } from '../../system/stored-file.ts';
import type { ClusterSpec } from '../cluster-file/cluster-spec.ts';
import { hbaRules } from '../cluster-file/hba-line.ts';
import { mapAt, type Path, valueAt, withValue } from '../cluster-file/setting-paths.ts';
import { type LeavingHost, memberConfig, ownFile } from '../observe/facts.ts';
import { PATHS } from '../render/layout.ts';
import { SYSTEM_ROLE_RULES } from '../render/proxy-files.ts';
import { secretLine, type Secrets } from '../render/secrets.ts';

export const GENERATED_PASSPHRASE = 'generated-backup-passphrase';
const DEFAULTS_FILE = 'defaults.json';
const DEFAULTS = storedFile({
  version: 1,
  // Kornak 0.13 wrote only `firewall`.
  schema: z.object({
    firewall: z.boolean(),
    pool_refuses_system_roles: z.boolean().optional(),
    /** The cluster began without a bucket for its backups. */
    began_without_bucket: z.boolean().optional(),
  }),
  ifUnreadable: 'ignore',
  layout: 'line',
});
/** Every directory that has been applied or rendered has it. */
const ALWAYS_GENERATED = 'pgbouncer.password';
const REPOSITORIES: readonly Path[] = [[], ['second']];
const PLACE_KEYS = ['repository', 'subdirectory', 'stanza'];

/** The secrets to add for a new cluster. `hosts` are those that were seen, including those that leave. */
export function newClusterSecrets(spec: ClusterSpec, hosts: readonly LeavingHost[], stored: Secrets): Secrets {
  const secrets = new Map<string, string>();
  const isUnused = !stored.has(ALWAYS_GENERATED);
  // A rehearsal may share the directory with its original.
  if (!isNew(spec, hosts, isUnused) || spec.rebuild?.isRehearsal === true) return secrets;
  secrets.set(DEFAULTS_FILE, newDefaults(spec, stored));
  const isForExisting = spec.rebuild !== undefined || booleanFromWord(spec.backup?.['read_only']) === true;
  if (isUnused && !isForExisting && silentRepositories(spec.backup).length > 0 && !stored.has(GENERATED_PASSPHRASE))
    secrets.set(GENERATED_PASSPHRASE, `${generatePassword()}\n`);
  return secrets;
}

function newDefaults({ backup, rebuild }: ClusterSpec, stored: Secrets): string {
  const before = DEFAULTS.parse(stored.get(DEFAULTS_FILE));
  const hasBucket = REPOSITORIES.some((path) => isBucket(backup, path));
  return DEFAULTS.text({
    firewall: true,
    // A rebuilt cluster has the applications of its original.
    pool_refuses_system_roles: rebuild === undefined || before?.pool_refuses_system_roles === true,
    began_without_bucket: stored.has(ALWAYS_GENERATED) ? before?.began_without_bucket : !hasBucket,
  });
}

/** Fills in what the file leaves open. A host that has the protection without a key for it in its own copy of the file got it this way. */
export function withImpliedProtection(
  spec: ClusterSpec,
  hosts: readonly LeavingHost[],
  secrets: Secrets = new Map(),
): ClusterSpec {
  const isDefault = DEFAULTS.parse(secrets.get(DEFAULTS_FILE))?.firewall === true;
  const keepsFirewall = (host: LeavingHost): boolean => {
    const file = keptFile(host);
    const isInstalled = host.facts?.manifest?.files.includes(PATHS.firewall) === true;
    return isInstalled && (isDefault || (file !== undefined && file['firewall'] === undefined));
  };
  const hasFirewall = !spec.statesFirewall && (isNew(spec, hosts, isDefault) || hosts.some(keepsFirewall));
  const paths =
    spec.adopt === undefined && usesGeneratedPassphrase(hosts, secrets) ? silentRepositories(spec.backup) : [];
  const backup = paths.reduce(
    (map, path) => withValue(map, [...path, 'passphrase'], { secret: GENERATED_PASSPHRASE }),
    spec.backup ?? {},
  );
  return {
    ...spec,
    ...(refusesSystemRoles(hosts, secrets) && { poolRefusesSystemRoles: true }),
    ...(hasFirewall && { firewall: { admins: [] } }),
    ...(paths.length > 0 && { backup, hasImpliedPassphrase: true }),
  };
}

/** Once a host has a PgBouncer, its rules decide. */
function refusesSystemRoles(hosts: readonly LeavingHost[], secrets: Secrets): boolean {
  const installed = hosts.flatMap(({ facts }) => ownFile(facts, PATHS.pgbouncerHba) ?? []);
  if (installed.length > 0) return installed.some((text) => text.includes(SYSTEM_ROLE_RULES));
  return DEFAULTS.parse(secrets.get(DEFAULTS_FILE))?.pool_refuses_system_roles === true;
}

/** What the user must know about the protections that a new cluster gets without asking. */
export function impliedProtectionNotes(spec: ClusterSpec, dir: string): readonly string[] {
  const shutOut = shutOutClient(spec);
  return [
    spec.hasImpliedPassphrase === true &&
      `The backups are encrypted with ${dir}/${GENERATED_PASSPHRASE}. Keep a copy of it away from the cluster: no backup can be restored without it. For unencrypted backups, set backup.encrypt to false before the first apply.`,
    isFirewallImplied(spec) &&
      'The firewall opens the cluster\'s ports only to its own hosts and its clients. Add operators and monitoring to firewall.admins, or set "firewall: false". Once the file has a firewall section, the networks in postgresql.pg_hba must be in allowed_clients too.',
    shutOut !== undefined && `${shutOut.message}; ${shutOut.hint}.`,
  ].filter((note) => note !== false);
}

function isFirewallImplied({ firewall, statesFirewall }: ClusterSpec): boolean {
  return firewall !== undefined && !statesFirewall;
}

/** Says which client of pg_hba a firewall that the file has not asked for could shut out. */
function shutOutClient(spec: ClusterSpec): Problem | undefined {
  const named = hbaRules(isFirewallImplied(spec) ? spec.postgres.pgHba : []).find(
    ({ method, address, networks }) => method !== 'reject' && networks === undefined && address !== 'samehost',
  );
  return named && PREFLIGHT_ERRORS.hbaNameBehindFirewall({ name: named.address });
}

/** Throws Refusal. A rebuild after a disaster must not stop for this, and gets a note instead. */
export function assertFirewallFollowsHba(spec: ClusterSpec): void {
  const problem = shutOutClient(spec);
  if (problem !== undefined && spec.rebuild === undefined) throw new Refusal(problem);
}

/** With --local, and for "setup render", only the secrets directory tells a new cluster from a new host. */
function isNew(spec: ClusterSpec, hosts: readonly LeavingHost[], isDirectoryNew: boolean): boolean {
  const isBare = hosts.every(({ facts }) => facts?.manifest === undefined);
  return spec.adopt === undefined && isBare && (isDirectoryNew || hosts.length >= spec.hosts.length);
}

function namesNoPassphrase(repository: JsonRecord): boolean {
  return ['passphrase', 'passphrase_file'].every((key) => (repository[key] ?? null) === null);
}

/** Throws Refusal if the nodes would lose the generated passphrase of a repository that they go on using. */
export function assertKeepsPassphrase(
  { backup = {} }: ClusterSpec,
  hosts: readonly LeavingHost[],
  secrets: Secrets,
): void {
  const generated = secretLine(secrets, GENERATED_PASSPHRASE);
  const losesIt = (host: LeavingHost, path: Path): boolean => {
    const wanted = mapAt(backup, path);
    const applied = mapAt(keptFile(host) ?? {}, ['backup', ...path]);
    const isUsed = valueAt(backupOn(host), [...path, 'passphrase']) === generated;
    return (
      isUsed && namesNoPassphrase(wanted) && PLACE_KEYS.every((key) => isDeepStrictEqual(wanted[key], applied[key]))
    );
  };
  if (hosts.some((host) => REPOSITORIES.some((path) => losesIt(host, path))))
    throw new Refusal(REBUILD_ERRORS.passphraseDropped());
}

/**
 * Throws Refusal if a bucket is added to a cluster, and the file does not say whether to encrypt it. That cannot be changed later.
 * Setup does not generate a passphrase here, because the bucket may have unencrypted backups from an earlier use.
 */
export function assertAddedBucketIsDecided(spec: ClusterSpec, hosts: readonly LeavingHost[], secrets: Secrets): void {
  const { backup, adopt, rebuild } = spec;
  const nodes = hosts.filter(({ roles, facts }) => roles.includes('database') && memberConfig(facts) !== undefined);
  // The records of an adoption and a rebuild stay after those have ended.
  const isArriving = rebuild?.isRestored === false || ((adopt ?? rebuild) !== undefined && nodes.length === 0);
  if (isArriving || booleanFromWord(backup?.['read_only']) === true) return;
  const isAdded = (path: Path): boolean =>
    nodes.length === 0
      ? DEFAULTS.parse(secrets.get(DEFAULTS_FILE))?.began_without_bucket === true
      : !nodes.some((node) => isBucket(backupOn(node), path));
  const added = silentRepositories(backup).find((path) => isBucket(backup, path) && isAdded(path));
  if (added !== undefined)
    throw new Refusal(REBUILD_ERRORS.encryptionUndecided({ section: ['backup', ...added].join('.') }));
}

function isBucket(backup: JsonRecord | undefined, path: Path): boolean {
  return BUCKET_TYPES.some((type) => isRecord(valueAt(backup ?? {}, [...path, 'repository', type])));
}

function backupOn({ facts }: LeavingHost): JsonRecord {
  return mapAt(memberConfig(facts) ?? {}, ['kornak', 'backup']);
}

/** The repositories for which the file neither names a passphrase nor turns `encrypt` off. The second follows the first. */
function silentRepositories(backup: JsonRecord = {}): readonly Path[] {
  const isSilent = (path: Path): boolean =>
    namesNoPassphrase(mapAt(backup, path)) && booleanFromWord(mapAt(backup, path)['encrypt']) !== false;
  const exists = (path: Path): boolean => isRecord(valueAt(backup, [...path, 'repository']));
  return isSilent([]) ? REPOSITORIES.filter((path) => exists(path) && isSilent(path)) : [];
}

function keptFile({ facts }: LeavingHost): JsonRecord | undefined {
  const text = ownFile(facts, PATHS.clusterFile);
  return text === undefined ? undefined : readYaml(text, PATHS.clusterFile).map;
}

/** Once nodes take backups, they decide, because a repository's encryption cannot change. */
function usesGeneratedPassphrase(hosts: readonly LeavingHost[], secrets: Secrets): boolean {
  const stored = secretLine(secrets, GENERATED_PASSPHRASE);
  const nodes = hosts.filter((host) => Object.keys(backupOn(host)).length > 0);
  if (nodes.length === 0) return stored !== '';
  return nodes.some((node) => {
    const silent = silentRepositories(mapAt(keptFile(node) ?? {}, ['backup']));
    return REPOSITORIES.some((path) => {
      const used = valueAt(backupOn(node), [...path, 'passphrase']);
      return used !== undefined && (used === stored || silent.includes(path));
    });
  });
}
