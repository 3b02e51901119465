import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { replaceHints } from '../errors/problem.ts';
import { SETUP_HINTS } from '../errors/setup-hints.ts';

/** Setup keeps it beside the files of the member and the router. */
export const SETUP_MANIFEST = 'setup.json';

/** If setup wrote this configuration file, the errors of this process get the hints for such a cluster. */
export function chooseHintsFor(configPath: string | undefined): void {
  if (configPath !== undefined && existsSync(join(dirname(configPath), SETUP_MANIFEST))) replaceHints(SETUP_HINTS);
}
