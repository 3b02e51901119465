import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

const ROOT = join(import.meta.dirname, '../../..');

/** Prints a line repeatedly until stdout is closed. */
const WATCHING = `
  import { RealTerminal } from '${ROOT}/src/ctl/terminal/real-terminal.ts';
  import { watched } from '${ROOT}/src/ctl/terminal/watched.ts';
  await watched(100, new RealTerminal(), async () => ['now']);
  process.stderr.write('over');
`;

test('a watch ends silently when its reader closes the pipe', async () => {
  const script = '"$0" --import tsx --input-type=module -e "$1" | head -1';
  const ended = promisify(execFile)('sh', ['-c', script, process.execPath, WATCHING], { cwd: ROOT, timeout: 15_000 });
  expect(await ended).toEqual({ stdout: 'now\n', stderr: 'over' });
});
