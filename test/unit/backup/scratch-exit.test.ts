import { expect, test } from 'vitest';
import { exitProblem } from '../../../src/features/backup/scratch/scratch-server.ts';

test.each([
  [null, '', 'KN0166'],
  [1, 'LOG:  startup process (PID 7) was terminated by signal 9: Killed', 'KN0166'],
  [0, 'LOG:  received fast shutdown request', 'KN0166'],
  [1, 'PANIC:  invalid page\nLOG:  startup process (PID 7) was terminated by signal 6: Aborted', 'KN0161'],
  [1, 'FATAL:  could not locate required checkpoint record', 'KN0161'],
])('a scratch server that exits with %s and logs %j fails with %s', (code, stderr, expected) => {
  expect(exitProblem({ kind: 'exited', code, stdout: '', stderr }, false).code).toBe(expected);
});
