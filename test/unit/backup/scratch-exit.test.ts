import { expect, test } from 'vitest';
import { exitProblem } from '../../../src/features/backup/operations/run-drill.ts';

test.each([
  ['FATAL:  the database system is starting up', 'KN0166'],
  ['LOG:  startup process (PID 7) was terminated by signal 9: Killed', 'KN0166'],
  ['LOG:  received fast shutdown request', 'KN0166'],
  ['PANIC:  invalid page\nLOG:  startup process (PID 7) was terminated by signal 6: Aborted', 'KN0161'],
  ['FATAL:  could not locate required checkpoint record', 'KN0161'],
  ['PANIC:  could not find free replication state, increase max_replication_slots', undefined],
  ['FATAL:  could not map anonymous shared memory: Cannot allocate memory', undefined],
  ['FATAL:  could not restore file "000000010000000000000003" from archive: command not executable', undefined],
])('a scratch server that logs %j before it is consistent fails with %s', (log, expected) => {
  expect(exitProblem(log, false)?.code).toBe(expected);
});
