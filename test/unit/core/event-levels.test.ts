// The level and the error code of the events that report failed jobs and the health of the server.
import { describe, expect, test } from 'vitest';
import { noteEnded } from '../../../src/core/decide/memory/note-ended.ts';
import { noteHealth } from '../../../src/core/decide/memory/note-health.ts';
import type { FinishedJob } from '../../../src/core/model/job.ts';
import { down, memory, NOW_MS, observation, standby } from '../../support/core-builders.ts';

describe('the event of a failed job', () => {
  const problem = { code: 'KN9999', message: 'the disk is full', hint: 'free some space' } as const;
  const ended: FinishedJob = {
    job: { kind: 'stop', mode: 'fast', checkpointFirst: false, why: 'a test' },
    outcome: { kind: 'failed', why: problem.message, problem },
    startedMs: NOW_MS - 10,
    endedMs: NOW_MS,
  };

  test('is an error with the problem that the job reported', () => {
    const { events } = noteEnded(memory(), observation({ ended }));
    expect(events).toMatchObject([{ kind: 'job.failed', level: 'ERROR', problem }]);
  });

  test('is a warning if the job was cancelled', () => {
    const { events } = noteEnded(memory(), observation({ ended: { ...ended, wasCancelled: true } }));
    expect(events).toMatchObject([{ kind: 'job.failed', level: 'WARNING' }]);
  });
});

test('a hung server that was killed is reported as healthy only once it answers again', () => {
  const killed = noteHealth(memory({ healthReported: 'it hangs' }), observation({ postgres: down() }));
  expect(killed.events).toEqual([]);
  const restarted = noteHealth(killed.memory, observation({ postgres: standby() }));
  expect(restarted.events).toMatchObject([{ kind: 'health.changed', level: 'INFO' }]);
});
