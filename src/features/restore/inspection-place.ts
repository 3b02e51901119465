// An inspection that does not fit beside the data directory uses the volume that is configured for drills.
import { basename, join } from 'node:path';
import { BACKUP_ERRORS } from '../../errors/features/backup.ts';
import { realPath } from '../../postgres/access/processes/find-postmaster.ts';
import { removeTree } from '../../system/file-tree.ts';
import { Refusal } from '../../system/refusal.ts';
import type { Host } from '../copies/host.ts';
import { settingsFor } from '../repository/settings.ts';

const PREFIX = 'kornak-inspect-';

/** The member as if its data directory were in `scratchDir`. */
export function hostIn(host: Host, scratchDir: string | undefined): Host {
  return scratchDir === undefined ? host : { ...host, scratchDir, dataDir: join(scratchDir, 'data') };
}

/** Repeats the work on the other volume if it is refused for lack of space. */
export async function whereItFits<T>(host: Host, work: (placed: Host) => Promise<T>): Promise<T> {
  const { context } = host;
  try {
    return await work(host);
  } catch (error) {
    if (!(error instanceof Refusal) || error.problem.code !== BACKUP_ERRORS.noSpace.code) throw error;
    const { directory } = settingsFor(context.sources()).drill;
    if (directory === undefined) throw error;
    const name = `${PREFIX}${encodeURIComponent(context.scope)}-${encodeURIComponent(context.name)}`;
    return work(hostIn(host, join(realPath(directory), name)));
  }
}

/** The path comes from a file that the PostgreSQL account can write, so its name is checked. */
export async function removeScratch(dir: string): Promise<void> {
  if (basename(dir).startsWith(PREFIX)) await removeTree(dir);
}
