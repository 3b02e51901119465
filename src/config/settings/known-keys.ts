// The declared keys as a tree, for finding unknown and misplaced ones.
import { DYNAMIC_SECTION, withAliases } from '../sections/dynamic.ts';
import { MEMBER_FILE } from '../sections/member-file.ts';
import { postgresqlKeys } from '../sections/postgresql.ts';
import type { LocalInfo } from './declaration.ts';

export interface KnownKey {
  /** shared: only the dynamic configuration sets it. */
  readonly use: 'used' | 'shared';
  /** The default of a shared key. Writing it in a member's file causes no warning. */
  readonly fallback?: unknown;
  readonly inner?: KeyTree;
}

export type KeyTree = Readonly<Record<string, KnownKey>>;

/** Sections of Patroni that Kornak refuses by name. */
const UNSUPPORTED = ['etcd', 'consul', 'zookeeper', 'exhibitor', 'kubernetes', 'raft', 'citus'];

function treeOf(section: LocalInfo, dynamic?: LocalInfo): KeyTree {
  const shared = dynamic === undefined ? [] : withAliases(dynamic);
  const misplaced = shared.map(({ key, default: fallback }) => [key, { use: 'shared', fallback }] as const);
  const own = withAliases(section).map((info): readonly [string, KnownKey] => {
    if (info.settings === undefined) return [info.key, { use: 'used' }];
    const twin = shared.find(({ key }) => key === info.key);
    return [info.key, { use: 'used', inner: treeOf(info, twin) }];
  });
  return Object.fromEntries<KnownKey>([...misplaced, ...own]);
}

/** Every key of the dynamic configuration. */
export const DYNAMIC_KEYS: KeyTree = treeOf(DYNAMIC_SECTION);

/** Every key that Patroni or Kornak knows in a member's file. */
export const KNOWN_KEYS: KeyTree = {
  ...treeOf(MEMBER_FILE, DYNAMIC_SECTION),
  ...Object.fromEntries(UNSUPPORTED.map((key) => [key, { use: 'used' } as const])),
};

/** Keys of `postgresql` that only a member's own file sets. */
export const LOCAL_ONLY = postgresqlKeys(({ fromEtcd }) => fromEtcd === 'never');

/** Sections that may have other keys besides the known ones. */
export const OPEN_SECTIONS: readonly string[] = ['tags', 'bootstrap.dcs'];
