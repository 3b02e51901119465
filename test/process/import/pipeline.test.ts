import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { runPipeline } from '../../../src/features/import/target.ts';
import { deadlineIn } from '../../../src/system/deadline.ts';
import { PROCESS_CLOCK } from '../../../src/system/process-clock.ts';
import { scratchDirectory } from '../../support/restores.ts';

test("a pipeline gets neither output nor settings from the account's .bashrc", async () => {
  const home = scratchDirectory();
  writeFileSync(join(home, '.bashrc'), 'echo Welcome; export LC_ALL=C.UTF-8\n');
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv('HOME', home);
  // As under systemd, where no shell has started the agent.
  vi.stubEnv('SHLVL', undefined);
  const target = { runAs: undefined, deadline: deadlineIn(PROCESS_CLOCK, 20_000) };
  expect(await runPipeline(target, 'printenv', { words: ['printenv', 'LC_ALL'] }, { words: ['cat'] })).toBe('C\n');
});
