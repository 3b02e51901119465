// Helpers for finding programs.
import { accessSync, constants } from 'node:fs';

/** The absolute directories in PATH. */
export function pathDirs(): readonly string[] {
  return (process.env['PATH'] ?? '').split(':').filter((dir) => dir.startsWith('/'));
}

export function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
