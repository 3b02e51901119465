// An inspection that does not fit beside the data directory uses the volume that is configured for drills.
import { basename, join } from 'node:path';
import { BACKUP_ERRORS } from '../../errors/features/backup.ts';
import { realPath } from '../../postgres/access/processes/find-postmaster.ts';
import { removeTree } from '../../system/file-tree.ts';
import { Refusal } from '../../system/refusal.ts';
import type { Instance } from '../copies/instance.ts';
import { settingsFor } from '../repository/settings.ts';

const PREFIX = 'kornak-inspect-';

/** The member as if its data directory were in `scratchDir`. */
export function instanceIn(local: Instance, scratchDir: string | undefined): Instance {
  return scratchDir === undefined ? local : { ...local, scratchDir, dataDir: join(scratchDir, 'data') };
}

/** Repeats the work on the other volume if it is refused for lack of space. `suffix` keeps two copies of one member apart there. */
export async function whereItFits<T>(local: Instance, work: (placed: Instance) => Promise<T>, suffix = ''): Promise<T> {
  const { context } = local;
  try {
    return await work(local);
  } catch (error) {
    if (!(error instanceof Refusal) || error.problem.code !== BACKUP_ERRORS.noSpace.code) throw error;
    const { directory } = settingsFor(context.sources()).drill;
    if (directory === undefined) throw error;
    const name = `${PREFIX}${encodeURIComponent(context.scope)}-${encodeURIComponent(context.name)}${suffix}`;
    return work(instanceIn(local, join(realPath(directory), name)));
  }
}

/** The path comes from a file that the PostgreSQL account can write, so its name is checked. */
export async function removeScratch(dir: string): Promise<void> {
  if (basename(dir).startsWith(PREFIX)) await removeTree(dir);
}
