import { join } from 'node:path';
import { PACKAGE_ROOT } from '../src/local/paths.ts';

/** The command that runs one of the lab's own programs, given its path below dist/lab/. */
export function labProgram(path: string): readonly string[] {
  return [process.execPath, join(PACKAGE_ROOT, 'dist/lab', path)];
}
