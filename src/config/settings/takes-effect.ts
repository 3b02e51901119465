/** When a change of a key of a member's file comes into force. */
export type Effect = 'reload' | 'restart of PostgreSQL' | 'restart of the agent' | 'new cluster';

/** Read once, when the agent starts. */
export const READ_AT_START: readonly string[] = [
  'scope',
  'name',
  'namespace',
  'kornak.state_dir',
  'kornak.leader_ttl',
  ...'data_dir config_dir config_base_name pgpass bin_dir bin_name database'
    .split(' ')
    .map((key) => `postgresql.${key}`),
  ...'host hosts port url proxy protocol srv discovery_srv srv_domain srv_suffix use_proxies version_prefix cacert cert key'
    .split(' ')
    .map((key) => `etcd3.${key}`),
];

export function effectOf(key: string): Effect {
  if (READ_AT_START.some((each) => `${key}.`.startsWith(`${each}.`))) return 'restart of the agent';
  if (key === 'postgresql.listen') return 'restart of PostgreSQL';
  return key.startsWith('bootstrap') ? 'new cluster' : 'reload';
}
