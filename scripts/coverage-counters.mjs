// Imported by every instrumented module. It saves the counters periodically, because tests end most processes with SIGKILL.
import { existsSync, renameSync, writeFileSync } from 'node:fs';

const SAVE_MS = 500;
/** coverage.mjs fills this in. An environment variable would not reach every child process. */
const DIRECTORY = 'COUNTERS_DIRECTORY';
const path = `${DIRECTORY}/${process.pid}-${process.hrtime.bigint()}`;

function save() {
  const counters = Object.values(globalThis.kornakCoverage ?? {}).map(({ path: file, s, f, b }) => [file, { s, f, b }]);
  writeFileSync(path, JSON.stringify(counters));
  renameSync(path, `${path}.json`);
}

// The lab's machines have their own /tmp.
if (existsSync(DIRECTORY)) {
  setInterval(save, SAVE_MS).unref();
  process.on('exit', save);
  // vitest ends its workers with SIGTERM, right after their last test.
  if (process.argv[1]?.includes('/vitest/')) process.once('SIGTERM', () => process.exit());
}
