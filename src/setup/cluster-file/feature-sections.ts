// The sections of the features, in which `{secret: NAME}` stands for a file in the secrets directory.
import { refuse, type Report } from '../../config/report.ts';
import type { LocalSetting } from '../../config/settings/declaration.ts';
import { isRecord, type JsonRecord } from '../../core/basics/json-record.ts';
import { isSecretPath, masked } from '../../core/settings/mask.ts';
import type { ClusterSpec } from './cluster-spec.ts';
import { secretNameIn } from './value-kinds.ts';

const CREDENTIAL_HEADER = /auth|cookie|credential|key|signature/i;

/** As below `kornak` in a member's file. `server` has the dashboard's address and certificate on that member. */
export function featureSections(spec: ClusterSpec, server?: JsonRecord): JsonRecord {
  const { backup, alerts, probe, checksums, cache, dashboard, deadPeers } = spec;
  const sections = {
    backup,
    alerts,
    probe: { enabled: true, ...probe },
    checksums: { enabled: true, ...checksums },
    cache: { warm: true, ...cache },
    locks: { end_sessions: deadPeers.endsSessions },
  };
  if (dashboard === undefined) return sections;
  const users = dashboard.users.map(({ name, role, password }) => ({ name, role, password: { secret: password } }));
  return { ...sections, dashboard: { ...server, users, host_names: dashboard.hostNames } };
}

/** Replaces each `{secret: NAME}`. */
export function withSecrets(
  section: JsonRecord,
  valueOf: (name: string, path: readonly string[]) => string,
): JsonRecord {
  const replace = (value: unknown, path: readonly string[]): unknown => {
    const name = secretNameIn(value);
    if (name !== undefined) return valueOf(name, path);
    if (Array.isArray(value)) return value.map((item, index) => replace(item, [...path, String(index)]));
    if (!isRecord(value)) return value;
    return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, replace(item, [...path, key])]));
  };
  return replace(section, []) as JsonRecord;
}

/** Replaces each secret with a valid example, so that the section can be decoded. */
export function withExampleSecrets(section: JsonRecord): JsonRecord {
  return withSecrets(section, (_, path) => (path.at(-1)?.endsWith('url') === true ? 'https://example.com' : 'secret'));
}

/** The reverse of `withSecrets`. `keep` stores a secret under a name, and returns what stands for it. */
export function withoutSecrets(
  sections: JsonRecord,
  keep: (name: string, value: string) => JsonRecord,
  mayBeSecret = (_key: string) => false,
): JsonRecord {
  const replace = (value: unknown, path: readonly string[]): unknown => {
    if (Array.isArray(value)) return value.map((item, index) => replace(item, [...path, String(index)]));
    if (isRecord(value))
      return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, replace(item, [...path, key])]));
    const isText = typeof value === 'string' || typeof value === 'number';
    return isText && (isSecret(value, path) || mayBeSecret(path.at(-1) ?? ''))
      ? keep(path.join('.').replaceAll(/[^\w.]/g, '-'), String(value))
      : value;
  };
  return replace(sections, []) as JsonRecord;
}

/** Checks the section as the agent will. Reports secrets that are written out. */
export function checkFeatureSection<Settings>(
  feature: LocalSetting<Settings>,
  section: JsonRecord | undefined,
  report: Report,
): Settings | undefined {
  if (section === undefined) return undefined;
  for (const path of writtenSecrets(section, [feature.key]))
    refuse({ ...report, document: { ...report.document, map: {} } }, 'invalidValue', {
      path,
      reason: 'is a secret, which does not belong in the cluster file',
      remedy: 'write {secret: NAME}, and put the value into the file NAME in the secrets directory',
    });
  return feature.decode(withExampleSecrets(section), { path: [feature.key], report });
}

function writtenSecrets(value: unknown, path: readonly string[]): readonly (readonly string[])[] {
  if (value === null || secretNameIn(value) !== undefined) return [];
  if (typeof value === 'object')
    return Object.entries(value).flatMap(([key, item]) => writtenSecrets(item, [...path, key]));
  return isSecret(value, path) ? [path] : [];
}

function isSecret(value: unknown, path: readonly string[]): boolean {
  const [parent, key = ''] = path.slice(-2);
  if (parent === 'slack') return key.endsWith('url');
  if (parent === 'headers' && CREDENTIAL_HEADER.test(key)) return true;
  if (key.endsWith('url') && hasCredentials(value)) return true;
  return key === 'key' || (isSecretPath([key]) && !key.endsWith('_file'));
}

function hasCredentials(url: unknown): boolean {
  if (typeof url !== 'string' || !URL.canParse(url)) return false;
  const { username, password, search } = new URL(url);
  return username !== '' || password !== '' || masked(search) !== search;
}
