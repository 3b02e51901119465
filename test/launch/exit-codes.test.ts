// The program's name decides its exit codes. test/process/ctl/outcomes has each command.
import { expect, test } from 'vitest';
import { ran } from '../support/ran.ts';

test.each([
  ['kornakctl', 1],
  ['kornakctl --strict-exit', 1],
  ['patronictl', 0],
  ['patronictl --strict-exit', 1],
])('%s exits with %d if it has no cluster to list', async (program, code) => {
  const result = await ran([...program.split(' '), '-d', 'etcd3://127.0.0.1:1', 'list']);
  expect(result).toMatchObject({ code, stderr: expect.stringContaining('No cluster names') as string });
});
