import { describe, expect, it, vi } from 'vitest';
import { READ_OWN_MEMBER, waitMember } from '../../../src/setup/apply/cluster-actions.ts';
import { checkParameters } from '../../../src/setup/apply/host-actions.ts';
import { StepRunner } from '../../../src/setup/apply/step-runner.ts';
import type { Shell } from '../../../src/setup/remote/shell.ts';
import { member } from '../../support/core-builders.ts';
import { answering, channelTo } from '../../support/host-calls.ts';
import { blueprintOf, specOf } from './fixtures.ts';

const HOST = { name: 'n1', address: '10.0.0.1', roles: [] };

/** Every script prints `stdout`. A wait that is not over after its first check is aborted. */
function runnerWith(stdout: string, spec = specOf([1]), open: Shell['open'] = vi.fn()): StepRunner {
  const run = () => Promise.resolve({ kind: 'exited', code: 0, stdout, stderr: '' } as const);
  const shell: Shell = { run, upload: run, open, close: () => Promise.resolve() };
  const context = { ...blueprintOf(spec), shellFor: () => shell, nodes: spec.hosts, warn: () => undefined };
  return new StepRunner({ kind: 'waitMember', host: HOST }, context, AbortSignal.abort());
}

describe('the wait for a replica', () => {
  it.each([
    ['streaming', undefined, 'ready'],
    ['in archive recovery', undefined, 'waiting'],
    ['running', { nostream: false }, 'waiting'],
    ['in archive recovery', { nostream: true }, 'ready'],
    ['running', { nostream: true }, 'ready'],
    ['starting', { nostream: true }, 'waiting'],
  ])('in the state %s with the tags %j is %s', async (shown, tags, expected) => {
    const state = shown === 'starting' ? shown : 'running';
    const own = { ...member('n1', { state, replicationState: shown, tags: tags ?? {} }), role: 'replica' as const };
    const call = answering(READ_OWN_MEMBER, () => Promise.resolve({ unit: 'active', member: own, progress: '' }));
    const outcome = await waitMember(runnerWith('', undefined, () => channelTo(call))).then(
      () => 'ready',
      (error: unknown) => (error instanceof Error && error.name === 'AbortError' ? 'waiting' : error),
    );
    expect(outcome).toBe(expected);
  });
});

describe('the check of the parameters', () => {
  const check = (parameters: string): Promise<void> =>
    checkParameters(runnerWith('shared_buffers\nTimeZone\n', specOf([1], `postgresql: {parameters: {${parameters}}}`)));

  it('refuses a misspelled name', async () => {
    await expect(check('shared_bufers: 1GB')).rejects.toMatchObject({
      problem: { code: 'KN0828', hint: 'did you mean shared_buffers?' },
    });
  });

  it('accepts known names in any letter case, and those of extensions', async () => {
    await expect(check('timezone: UTC, Shared_Buffers: 1GB, auto_explain.log_analyze: on')).resolves.toBeUndefined();
  });
});
