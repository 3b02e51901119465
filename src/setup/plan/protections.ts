// The protections that a cluster of an earlier release gets without a change of its cluster file.
import { WAIT_SERVER } from '../../features/routing/haproxy/login-wait.ts';
import { APT_CONFIG } from '../render/apt-files.ts';
import { PATHS } from '../render/layout.ts';
import { POOL_FILTER } from '../render/pool-filter.ts';
import { SYSCTL_FILE } from '../render/sysctl-file.ts';
import type { Step } from './step.ts';

export const CHECKSUM_PASSES = 'checksum passes';
export const CACHE_WARMING = 'cache warming';

/** Each protection's name, its file, and the text that the file contains while the protection is on. */
const PROTECTIONS = [
  ['protection of PostgreSQL from unattended upgrades', APT_CONFIG, 'Package-Blacklist'],
  ['warnings about overdue security updates and reboots', APT_CONFIG, 'Post-Invoke'],
  [CHECKSUM_PASSES, PATHS.member, '\n  checksums:\n    enabled: true\n'],
  [CACHE_WARMING, PATHS.member, '\n  cache:\n    warm: true\n'],
  ["the release of dead machines' locks", PATHS.member, '\n  locks:\n    end_sessions: true\n'],
  ['a shorter timeout for all TCP connections (net.ipv4.tcp_retries2)', SYSCTL_FILE, 'tcp_retries2'],
  ['logins that wait during a failover', PATHS.haproxy, WAIT_SERVER],
  ["PgBouncer's source filter", POOL_FILTER, 'dport'],
] as const;

/** The protections that a step turns on. Installing a new host does not count. */
export function protectionsAddedBy(step: Step): readonly string[] {
  const changes = step.kind === 'files' ? step.changes : [];
  if (changes.some(({ path, before }) => path === PATHS.manifest && before === undefined)) return [];
  return PROTECTIONS.flatMap(([name, file, text]) => {
    const { before, after } = changes.find(({ path }) => path === file) ?? {};
    return after?.content.includes(text) === true && before?.content.includes(text) !== true ? name : [];
  });
}
