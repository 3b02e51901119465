import { join, resolve } from 'node:path';

/** The checkout or installed package. This file is two levels below it in both src/ and dist/. */
export const PACKAGE_ROOT: string = resolve(import.meta.dirname, '../..');

/** The command that runs one of the lab's own programs, given its path below dist/lab/. */
export function labProgram(path: string): readonly string[] {
  return [process.execPath, join(PACKAGE_ROOT, 'dist/lab', path)];
}
