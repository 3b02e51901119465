import { findProgram } from '../../src/local/process/launch.ts';

/** Returns the reason to skip a test that needs these programs, or undefined if all are on PATH. */
export function programsMissing(...programs: readonly string[]): string | undefined {
  const missing = programs.filter((program) => findProgram(program) === undefined);
  return missing.length > 0 ? `not installed: ${missing.join(', ')}` : undefined;
}
