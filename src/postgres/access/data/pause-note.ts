import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { PostgresOptions } from '../base/options.ts';
import { ensureDirectory, removeFile, writeFileIfChanged } from '../../../system/write-file.ts';

/**
 * Keeps a marker in the state directory during maintenance mode, for an agent that starts while etcd is unreachable.
 */
export async function notePause(options: PostgresOptions, paused: boolean): Promise<void> {
  if (!paused) {
    await removeFile(noteOf(options));
    return;
  }
  await ensureDirectory(options.stateDir, options.runAs);
  await writeFileIfChanged({ path: noteOf(options), mode: 0o600, owner: options.runAs }, 'paused\n');
}

export function isPauseNoted(options: PostgresOptions): boolean {
  return existsSync(noteOf(options));
}

function noteOf(options: PostgresOptions): string {
  return join(options.stateDir, 'paused');
}
