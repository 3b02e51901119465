// The programs that the build uses where they are installed.
import { execFileSync, spawnSync } from 'node:child_process';

export function hasTool(name) {
  return spawnSync(name, ['--version']).error === undefined;
}

/** Only saves space. `strip` reads only the files of its own system and architecture. */
export function stripIfPossible(file, cpu) {
  if (process.platform === 'linux' && cpu === process.arch && hasTool('strip'))
    execFileSync('strip', ['--strip-unneeded', file]);
}
