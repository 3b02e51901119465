import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const ROOT = join(import.meta.dirname, '../../..');

const HOLDER = `
  import { holdRecord } from '${ROOT}/src/client/record/remote-owner.ts';
  import { OperationsRig } from '${ROOT}/test/support/operations-rig.ts';
  const { operations } = new OperationsRig().process('n1');
  await holdRecord(operations, { kind: 'setup' }, { input: process.stdin, output: process.stdout });
  process.exitCode = (await operations.list())[0].state === 'interrupted' ? 0 : 1;
`;

test('the holder closes its record when the terminal signals it together with the installer', async () => {
  const holder = spawn(process.execPath, ['--import', 'tsx', '--input-type=module', '-e', HOLDER], { cwd: ROOT });
  await once(holder.stdout, 'data');
  holder.kill('SIGINT');
  holder.kill('SIGHUP');
  holder.stdin.destroy();
  expect(await once(holder, 'exit')).toEqual([0, null]);
});
