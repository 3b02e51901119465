import { constants } from 'node:fs';
import { open, stat } from 'node:fs/promises';
import { join } from 'node:path';

// Symbolic links are not followed: the guard may run as root while another account owns the directory.
const createOnly = constants.O_WRONLY | constants.O_CREAT | constants.O_NOFOLLOW;

/**
 * Creates standby.signal, so that a PostgreSQL started by hand or by the distribution's unit is read-only. Does nothing if the
 * directory has no cluster. Asynchronous, because a stalled disk must not delay the next scan.
 */
export async function leaveStandbySignal(dataDir: string): Promise<void> {
  const owner = await stat(join(dataDir, 'PG_VERSION'));
  const file = await open(join(dataDir, 'standby.signal'), createOnly, 0o600);
  try {
    if (process.getuid?.() === 0) await file.chown(owner.uid, owner.gid);
    await file.sync();
  } finally {
    await file.close();
  }
  const directory = await open(dataDir, 'r');
  try {
    await directory.sync();
  } finally {
    await directory.close();
  }
}
