import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Creates the private directory for the sockets between etcd's members. Undefined for a kept cluster that began without one,
 * because etcd has stored its members' ports.
 */
export function peerSocketDir(demoDir: string): string | undefined {
  const dir = join(demoDir, 'etcd-peers');
  if (existsSync(join(demoDir, 'etcd-1')) && !existsSync(dir)) return undefined;
  mkdirSync(dir, { recursive: true, mode: 0o700 });
  return dir;
}
