// Every value that is in effect on a member, and its source.
import { decodeDynamicConfig, type DynamicConfig } from '../core/settings/dynamic-config.ts';
import { isRecord } from '../core/basics/json-record.ts';
import type { SettingMap } from '../core/settings/read-settings.ts';
import type { SettingsRole } from '../core/settings/role-settings.ts';
import { serverParameters } from '../core/settings/server-parameters.ts';
import type { EffectiveValue } from '../ports/config-api.ts';
import { withoutMemberSecrets } from './settings/secrets.ts';
import { type ConfigDocument, locate } from './sources/config-document.ts';
import { LOCAL_DEFAULTS, SHARED_DEFAULTS } from './settings/catalog.ts';
import { locationToText, type Path } from './finding.ts';
import { DYNAMIC_KEYS, type KeyTree, KNOWN_KEYS } from './settings/known-keys.ts';
import type { LocalConfig } from './local-config.ts';
import { leaderLeaseMs } from '../core/settings/leader-lease.ts';

/** The local and dynamic configurations in effect, and the decoded result. */
export interface InEffect {
  readonly document: ConfigDocument;
  readonly shared: SettingMap;
  /** The keys of `postgresql` that are taken from `shared`. */
  readonly taken: SettingMap;
  readonly config: LocalConfig;
}

type Leaf = readonly [path: Path, value: unknown];

const DYNAMIC_SOURCE = '/config';
/** Keys that are left out here. Parameters, pg_hba, pg_ident and pg_hosts are reported by their merged result instead. */
const MERGED = /^(bootstrap\.|postgresql\.(parameters|pg_hba_|pg_ident_|pg_hosts_))/;

export function effectiveValues(
  inEffect: InEffect,
  role: SettingsRole,
  majorVersion: number,
): readonly EffectiveValue[] {
  const { document, shared, taken } = inEffect;
  const rows = [
    ...Object.entries({ ...LOCAL_DEFAULTS, ...SHARED_DEFAULTS }).map(([key, value]) => ({
      key,
      value,
      source: 'default',
    })),
    ...sharedValues(shared),
    ...leaves({ postgresql: taken }, KNOWN_KEYS).map(([path, value]) => ({
      key: path.join('.'),
      value,
      source: DYNAMIC_SOURCE,
    })),
    ...leaves(document.map, KNOWN_KEYS).map(([path, value]) => ({
      key: path.join('.'),
      value,
      source: sourceOf(inEffect, path),
    })),
  ].filter(({ key }) => !MERGED.test(key));
  const last = new Map([...rows, ...serverValues(inEffect, role, majorVersion)].map((row) => [row.key, row]));
  return [...last.values()]
    .map((row) => ({ ...row, value: withoutMemberSecrets({ [row.key]: row.value })[row.key] }))
    .toSorted((a, b) => (a.key < b.key ? -1 : 1));
}

/** Reports adjusted values as adjusted, and omits invalid ones. */
function sharedValues(shared: SettingMap): readonly EffectiveValue[] {
  const { config, problems } = decodeDynamicConfig(shared);
  const unused = new Set(problems.map(({ path }) => path.join('.')));
  const given = leaves(shared, DYNAMIC_KEYS)
    .map(([path, value]) => ({ key: path.join('.').replace(/^master_/, 'primary_'), value, source: DYNAMIC_SOURCE }))
    .filter(({ key }) => !key.startsWith('postgresql.') || key in SHARED_DEFAULTS);
  const adjusted = Object.entries(adjustable(config)).map(([key, value]) => {
    const source = given.some((row) => row.key === key) ? DYNAMIC_SOURCE : 'default';
    return { key, value, source: unused.has(key) ? `${source}, adjusted` : source };
  });
  return [...given.filter(({ key }) => !unused.has(key)), ...adjusted];
}

function adjustable(config: DynamicConfig): SettingMap {
  return {
    ttl: config.ttlMs / 1000,
    loop_wait: config.loopWaitMs / 1000,
    retry_timeout: config.retryTimeoutMs / 1000,
    primary_start_timeout: config.primaryStartTimeoutMs / 1000,
    primary_stop_timeout: config.primaryStopTimeoutMs / 1000,
    synchronous_mode: config.synchronousMode,
    'kornak.leader_ttl': leaderLeaseMs(config) / 1000,
    'kornak.health_timeout': config.healthTimeoutMs / 1000,
    'kornak.last_leader_wait': (config.lastLeaderWaitMs ?? config.primaryStartTimeoutMs) / 1000,
    'kornak.divergence': config.divergence,
  };
}

function serverValues(inEffect: InEffect, role: SettingsRole, majorVersion: number): readonly EffectiveValue[] {
  const { postgresql, scope } = inEffect.config;
  const ofRole = postgresql.byRole[role];
  const own = { ...postgresql.parameters, ...ofRole.parameters };
  const fixed = { ...postgresql, clusterName: scope, majorVersion };
  const { parameters, recovery } = serverParameters(own, decodeDynamicConfig(inEffect.shared).config, fixed);
  const ofOwn = (name: string): string =>
    sourceOf(inEffect, ['postgresql', name in ofRole.parameters ? `parameters_${role}` : 'parameters', name]);
  const all = [
    ...parameters.values(),
    ...[...recovery].map(([name, text]) => ({ name, text, from: name in own ? 'local' : 'dynamic' }) as const),
  ];
  const rows = all.map(({ name, text, from }) => {
    const sources = {
      default: 'default',
      dynamic: DYNAMIC_SOURCE,
      local: ofOwn(name),
      fixed: name === 'cluster_name' ? 'scope' : 'postgresql.listen',
    };
    return { key: `postgresql.parameters.${name}`, value: text, source: sources[from] };
  });
  const lists = Object.entries({ pg_hba: ofRole.pgHba, pg_ident: ofRole.pgIdent, pg_hosts: ofRole.pgHosts })
    .filter(([, value]) => value !== undefined)
    .map(([key, value]) => ({
      key: `postgresql.${key}`,
      value,
      source: sourceOf(inEffect, ['postgresql', `${key}_${role}`]),
    }));
  return [...rows, ...lists];
}

function sourceOf({ document, taken }: InEffect, path: Path): string {
  if (path[0] === 'postgresql' && Object.hasOwn(taken, path[1] ?? '')) return DYNAMIC_SOURCE;
  const place = locate(document, path);
  return place === undefined ? 'local file' : locationToText(place);
}

/** Omits keys that have no effect, because a misspelled one may hold a secret. */
function leaves(map: SettingMap, tree: KeyTree | undefined, path: Path = []): readonly Leaf[] {
  return Object.entries(map).flatMap(([key, value]): readonly Leaf[] => {
    const known = tree?.[key];
    const isFree = tree === undefined || path[0] === 'tags' || (isRecord(value) && 'command' in value);
    if (value === null || (known === undefined ? !isFree : known.use === 'shared')) return [];
    return isRecord(value) ? leaves(value, known?.inner, [...path, key]) : [[[...path, key], value]];
  });
}
