import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { run } from '../../../src/local/process/run.ts';
import { holdsWithin } from '../../../src/local/wait.ts';

const WORKSPACE = new URL('../../../dist/lab/cluster/workspace.js', import.meta.url).href;
const KILLED_RUN = `
  import { writeSync } from 'node:fs';
  const { Workspace } = await import(process.argv[1]);
  writeSync(1, (await Workspace.create(false)).dir);
  process.kill(process.pid, 'SIGKILL');`;

test('the workspace of a run that was killed is removed', async () => {
  const { stdout: dir } = await run([process.execPath, '--input-type=module', '-e', KILLED_RUN, WORKSPACE]);
  expect(dir).toContain('kornak-lab-');
  expect(await holdsWithin(() => !existsSync(dir), 30_000)).toBe(true);
});
