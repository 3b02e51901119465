// Turns backups on for a lab cluster.
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { mergePatch } from '../../src/core/settings/merge-patch.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { Settings } from '../cluster/member-config.ts';
import { freePorts } from '../../src/local/network/ports.ts';
import { findServerOwner, giveTo } from '../../src/local/process/postgres-account.ts';

/** Returns `kornak.backup` settings for a new directory that the members share. Nothing runs on a schedule. */
export async function backupSettings(cluster: Cluster, more: Settings = {}): Promise<Settings> {
  const path = repositoryOf(cluster);
  await mkdir(path, { recursive: true });
  giveTo(findServerOwner(), path);
  const [port] = await freePorts(1);
  return mergePatch({ repository: { path }, port, schedule: { full: 'off', diff: 'off', drill: 'off' } }, more).value;
}

export function repositoryOf(cluster: Cluster): string {
  return join(cluster.dir, 'repository');
}

/** Call it before the members start. */
export async function bootstrapWithBackups(cluster: Cluster, more: Settings = {}): Promise<void> {
  const backup = await backupSettings(cluster, more);
  for (const member of cluster.members) await member.edit({ bootstrap: { dcs: { kornak: { backup } } } });
}
