// Combines a feature's settings from /config and from the local file, and checks what is about to be written to /config.
import { isRecord, type JsonRecord } from '../../core/basics/json-record.ts';
import { mergePatch } from '../../core/settings/merge-patch.ts';
import { HOST_ERRORS } from '../../errors/features/host.ts';
import { formatFinding, type Path } from '../finding.ts';
import type { Report } from '../report.ts';
import type { LocalInfo } from '../settings/declaration.ts';
import { FEATURE_NAMES, FEATURE_SETTINGS, type FeatureName, type FeatureSettings } from './index.ts';

/** The complete documents: a member's file, and /config. */
export interface FeatureSources {
  readonly local: JsonRecord;
  readonly shared: JsonRecord;
}

export type Decoded<Name extends FeatureName> =
  | { readonly settings: FeatureSettings[Name] }
  | { readonly errors: readonly string[] };

function sectionOf(document: unknown, name: FeatureName): unknown {
  const kornak = isRecord(document) ? document['kornak'] : undefined;
  return (isRecord(kornak) ? kornak[name] : undefined) ?? undefined;
}

/** The features that also run wherever one of these others is configured. */
const RUNS_WITH: Partial<Record<FeatureName, readonly FeatureName[]>> = {
  checksums: ['alerts', 'backup'],
  history: ['alerts', 'probe', 'dashboard'],
  tables: ['alerts', 'backup', 'checksums'],
};

export function isFeatureConfigured({ local, shared }: FeatureSources, name: FeatureName): boolean {
  return [name, ...(RUNS_WITH[name] ?? [])]
    .flatMap((each) => [sectionOf(local, each), sectionOf(shared, each)])
    .some((section) => isRecord(section) && Object.keys(section).length > 0);
}

/** The local file overrides /config key by key. Keys that only the local file may set are ignored in /config. */
export function featureSettingsOf<Name extends FeatureName>(
  { local, shared }: FeatureSources,
  name: Name,
): Decoded<Name> {
  const common = withoutLocalOnly(sectionOf(shared, name), FEATURE_SETTINGS[name]);
  const own = sectionOf(local, name);
  return decode(isRecord(common) && isRecord(own) ? mergePatch(common, own).value : (own ?? common), name);
}

/** Why a dynamic configuration must not be written: invalid feature settings, and secrets. One line each, without values. */
export function featureRefusals(shared: unknown): readonly string[] {
  const misplaced = localOnlyPaths(shared).map((path) => HOST_ERRORS.localOnly({ path: path.join('.') }));
  const invalid = FEATURE_NAMES.map((name) =>
    decode(withoutLocalOnly(sectionOf(shared, name), FEATURE_SETTINGS[name]), name),
  );
  return [
    ...misplaced.map(({ message, hint }) => `${message}; ${hint}`),
    ...invalid.flatMap((decoded) => ('errors' in decoded ? decoded.errors : [])),
  ];
}

/** The keys of a dynamic configuration that only a member's file may set. */
export function localOnlyPaths(shared: unknown): readonly Path[] {
  return FEATURE_NAMES.flatMap((name) =>
    localOnlyBelow(sectionOf(shared, name), FEATURE_SETTINGS[name], ['kornak', name]),
  );
}

function decode<Name extends FeatureName>(section: unknown, name: Name): Decoded<Name> {
  const report: Report = { document: { map: {}, places: new Map() }, findings: [] };
  const settings = FEATURE_SETTINGS[name].decode(section, { path: ['kornak', name], report });
  const errors = report.findings.filter(({ severity }) => severity === 'error').map(formatFinding);
  return errors.length > 0 ? { errors } : { settings: settings as FeatureSettings[Name] };
}

function declarationOf({ settings = {} }: LocalInfo, key: string): LocalInfo | undefined {
  return Object.values(settings).find((info) => info.key === key || info.aliases?.includes(key) === true);
}

function localOnlyBelow(value: unknown, info: LocalInfo | undefined, path: Path): readonly Path[] {
  if (info === undefined || value === undefined || value === null) return [];
  if (info.fromEtcd === 'never') return [path];
  if (!isRecord(value)) return [];
  return Object.entries(value).flatMap(([key, inner]) =>
    localOnlyBelow(inner, declarationOf(info, key), [...path, key]),
  );
}

function withoutLocalOnly(value: unknown, info: LocalInfo | undefined): unknown {
  if (info?.fromEtcd === 'never') return undefined;
  if (info?.settings === undefined || !isRecord(value)) return value;
  const entries = Object.entries(value).map(
    ([key, inner]) => [key, withoutLocalOnly(inner, declarationOf(info, key))] as const,
  );
  return Object.fromEntries(entries.filter(([, inner]) => inner !== undefined));
}
