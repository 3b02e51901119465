import { describe, expect, it, vi } from 'vitest';
import { RECHECK_VARIABLE } from '../../../src/client/operations/preparation-api.ts';
import { UNHELD } from '../../../src/client/operations/unheld-clients.ts';
import { CACHE_ERRORS } from '../../../src/errors/features/cache.ts';
import { formatProblem } from '../../../src/errors/problem.ts';
import { switchover } from '../../../src/setup/apply/cluster-actions.ts';
import { StepRunner } from '../../../src/setup/apply/step-runner.ts';
import type { MemberState } from '../../../src/setup/observe/facts.ts';
import { READ_STATUS } from '../../../src/setup/observe/live-cluster.ts';
import type { Shell } from '../../../src/setup/remote/shell.ts';
import { member } from '../../support/core-builders.ts';
import { answering, channelTo } from '../../support/host-calls.ts';
import { blueprintOf, specOf } from './fixtures.ts';

/** Every request reports a failure. `roles` has those of n1 to n3 after each number of requests. */
async function attempt(
  roles: readonly (readonly MemberState['role'][])[],
  concerns = {},
  { isUpdating = false, reason = 'the reason' } = {},
) {
  const scripts: string[] = [];
  const asked: string[] = [];
  const run: Shell['run'] = (script) => {
    asked.push(...(/--candidate\W+(n\d)/.exec(script)?.slice(1) ?? []));
    scripts.push(script);
    return Promise.resolve({ kind: 'exited', code: 1, stdout: '', stderr: `Warning: ${UNHELD} on n3\n${reason}` });
  };
  const status = answering(READ_STATUS, () => {
    const now = roles[asked.length] ?? roles.at(-1) ?? [];
    const members = now.map((role, index) => ({
      ...member(`n${index + 1}`, { replicationState: 'streaming', kornak: { concerns: concerns[`n${index + 1}`] } }),
      role,
    }));
    return Promise.resolve({ members, config: {} });
  });
  const shell: Shell = { run, upload: vi.fn(), open: () => channelTo(status), close: vi.fn() };
  const context = { ...blueprintOf(specOf([1, 2, 3])), shellFor: () => shell, nodes: [], warn: vi.fn() };
  const step = {
    kind: 'switchover',
    candidates: ['n2', 'n3'],
    host: { name: 'n1', address: '10.0.0.1', roles: [] },
  } as const;
  const error = await switchover(new StepRunner(step, context, new AbortController().signal), step.candidates, {
    isUpdating,
  }).catch(String);
  return { asked, scripts, error, warn: context.warn };
}

describe.concurrent("setup's switchover", () => {
  it('asks for each candidate once, and reports the refusal', async () => {
    const { asked, error } = await attempt([['leader', 'quorum_standby', 'quorum_standby']]);
    expect(asked).toEqual(['n2', 'n3']);
    expect(error).toContain('the reason');
  });

  it.each([true, false])(
    'repeats the verdict, and tries no other candidate if that fails (update: %s)',
    async (isUpdating) => {
      const options = { isUpdating, reason: formatProblem(CACHE_ERRORS.cannotSpare({ reason: 'n3 is down' })) };
      const { asked, scripts, error } = await attempt([['leader', 'quorum_standby', 'quorum_standby']], {}, options);
      expect(scripts[0]).toContain(`${RECHECK_VARIABLE}='{"expected":["n1","n2","n3"],"mayRepair":${!isUpdating}}'`);
      expect([asked, error]).toEqual([['n2'], expect.stringContaining(CACHE_ERRORS.cannotSpare.code)]);
    },
  );

  it('asks again when the candidate has become synchronous, and goes by the result', async () => {
    const result = await attempt([
      ['leader', 'replica'],
      ['leader', 'sync_standby'],
      ['replica', 'leader'],
    ]);
    expect(result).toMatchObject({ asked: ['n2', 'n2'], error: undefined });
  });

  it('repeats the warning about clients that were not held', async () => {
    const { warn } = await attempt([
      ['leader', 'sync_standby'],
      ['replica', 'leader'],
    ]);
    expect(warn.mock.calls).toEqual([[`${UNHELD} on n3`]]);
  });

  it('never asks for a candidate that has become damaged since the plan', async () => {
    const { asked } = await attempt([['leader', 'quorum_standby', 'quorum_standby']], {
      n2: [{ kind: 'damage', detail: 'a page' }],
    });
    expect(asked).toEqual(['n3']);
  });
});
