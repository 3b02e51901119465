import { describe, expect, it, vi } from 'vitest';
import { switchover } from '../../../src/setup/apply/cluster-actions.ts';
import { StepRunner } from '../../../src/setup/apply/step-runner.ts';
import type { Shell } from '../../../src/setup/remote/shell.ts';
import { blueprintOf, specOf } from './fixtures.ts';

/** Every request reports a failure. `roles` has those of n1 to n3 after each number of requests. */
async function attempt(...roles: readonly (readonly string[])[]) {
  const asked: string[] = [];
  const run: Shell['run'] = (script) => {
    asked.push(...(/--candidate\W+(n\d)/.exec(script)?.slice(1) ?? []));
    const members = (roles[asked.length] ?? roles.at(-1))?.map((Role, index) => ({
      Member: `n${index + 1}`,
      Role,
      State: Role === 'Leader' ? 'running' : 'streaming',
    }));
    return Promise.resolve({ kind: 'exited', code: 1, stdout: JSON.stringify(members), stderr: 'the reason' });
  };
  const shell: Shell = { run, upload: vi.fn(), open: vi.fn(), close: vi.fn() };
  const context = { ...blueprintOf(specOf([1, 2, 3])), shellFor: () => shell, nodes: [], warn: vi.fn() };
  const step = {
    kind: 'switchover',
    candidates: ['n2', 'n3'],
    host: { name: 'n1', address: '10.0.0.1', roles: [] },
  } as const;
  const error = await switchover(new StepRunner(step, context, new AbortController().signal), step.candidates).catch(
    String,
  );
  return { asked, error };
}

describe.concurrent("setup's switchover", () => {
  it('asks for each candidate once, and reports the refusal', async () => {
    const { asked, error } = await attempt(['Leader', 'Quorum Standby', 'Quorum Standby']);
    expect(asked).toEqual(['n2', 'n3']);
    expect(error).toContain('the reason');
  });

  it('asks again when the candidate has become synchronous, and goes by the result', async () => {
    const result = await attempt(['Leader', 'Replica'], ['Leader', 'Sync Standby'], ['Replica', 'Leader']);
    expect(result).toEqual({ asked: ['n2', 'n2'], error: undefined });
  });
});
