// Preloaded into an agent. On SIGWINCH it collects garbage and writes its resource use to the file named by SOAK_WITNESS.
import { renameSync, writeFileSync } from 'node:fs';
import { getHeapCodeStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/** Child processes inherit the options, but must not report. */
if (process.argv[1]?.endsWith('/bin/kornak')) {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc');
  const file = process.env.SOAK_WITNESS;
  process.on('SIGWINCH', () => {
    collect();
    collect();
    const { heapUsed } = process.memoryUsage();
    const code = getHeapCodeStatistics();
    const codeUsed = code.code_and_metadata_size + code.bytecode_and_metadata_size;
    writeFileSync(`${file}.new`, JSON.stringify({ heapUsed, codeUsed, active: process.getActiveResourcesInfo() }));
    renameSync(`${file}.new`, file);
  });
}
