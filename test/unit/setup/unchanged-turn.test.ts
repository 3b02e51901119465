import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { CACHE_ERRORS } from '../../../src/errors/features/cache.ts';
import { HOST_ERRORS } from '../../../src/errors/features/host.ts';
import { KornakError } from '../../../src/errors/kornak-error.ts';
import { formatProblem } from '../../../src/errors/problem.ts';
import { StepFailure } from '../../../src/setup/apply/step-failure.ts';
import type { Action } from '../../../src/setup/plan/step.ts';
import { runNewTurn, UnchangedTurn } from '../../../src/setup/window/unchanged-turn.ts';

const CHECK = { kind: 'checkWithout', caution: 'attended', stopped: [], mayLead: true } as const;
const STEPS: readonly Action[] = [
  { kind: 'markReboot' },
  { ...CHECK },
  { kind: 'switchover', candidates: ['n2'] },
  { kind: 'install', packages: ['libc6=2'], packageFile: undefined },
  { ...CHECK },
  { kind: 'reboot' },
];
const OVERTAKEN = CACHE_ERRORS.overtaken({ reason: 'n3 stopped being a healthy standby' });

/** The step at `index` fails, and leaves PostgreSQL with `status`. */
async function failAt(index: number, { status = 'ready', problem = OVERTAKEN } = {}) {
  const dataDir = mkdtempSync(join(tmpdir(), 'kornak-turn-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  writeFileSync(join(dataDir, 'postmaster.pid'), '42\nready');
  const done: string[] = [];
  const execute = async (steps: readonly Action[]) => {
    for (const step of steps) {
      if (step === STEPS[index]) {
        writeFileSync(join(dataDir, 'postmaster.pid'), `42\n${status}`);
        const output = `[10 s] warming the cache of n2\n${formatProblem(problem)}`;
        throw new StepFailure({ host: 'n1', step: step.kind, output });
      }
      done.push(step.kind);
    }
  };
  const unmark = async () => void done.push('unmark');
  return {
    done,
    error: await runNewTurn(STEPS, { name: 'n1', dataDir, execute, unmark }).catch((error: unknown) => error),
  };
}

it('runs each step once, and marks the reboot just before the first change', async () => {
  expect((await failAt(-1)).done).toEqual([
    'checkWithout',
    'switchover',
    'markReboot',
    'install',
    'checkWithout',
    'reboot',
  ]);
});

it.each([1, 2])('can try again after step %i, and gives the cause', async (index) => {
  expect((await failAt(index)).error).toMatchObject({
    isCancelled: false,
    message: expect.stringContaining(OVERTAKEN.message),
  });
});

it('no longer marks the member as updating when it gives the turn up', async () => {
  expect((await failAt(2)).done).toEqual(['checkWithout', 'unmark']);
});

it('recognizes a cancelled switchover', async () => {
  const { error } = await failAt(2, { problem: HOST_ERRORS.taskCancelled({ kind: 'switchover' }) });
  expect(error).toMatchObject({ isCancelled: true });
});

it('does not take a code that another error quotes for a cancellation', async () => {
  const problem = CACHE_ERRORS.overtaken({ reason: `a backup ended with ${HOST_ERRORS.taskCancelled.code}` });
  expect((await failAt(2, { problem })).error).toMatchObject({ isCancelled: false });
});

it("gives the cause of an error that has Patroni's form", async () => {
  const { error } = await failAt(2, { problem: { ...OVERTAKEN, isPatroniText: true } });
  expect(error).toMatchObject({ message: expect.stringContaining(OVERTAKEN.message) });
});

it.each([
  [2, 'stopping'],
  [3, 'ready'],
  [4, 'ready'],
])('needs an operator after step %i with a server that is %s', async (index, status) => {
  const { error } = await failAt(index, { status });
  expect([error instanceof KornakError, error instanceof UnchangedTurn]).toEqual([true, false]);
});
