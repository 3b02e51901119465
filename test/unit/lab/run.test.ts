import { afterEach, expect, test, vi } from 'vitest';
import { runChecked } from '../../../src/local/process/run.ts';

afterEach(() => vi.unstubAllEnvs());

test('programs do not inherit settings from the shell, but get those that the caller passes', async () => {
  for (const name of ['PATRONI_NAME', 'KORNAK_SCOPE', 'ETCD_NAME', 'PGPORT']) vi.stubEnv(name, 'from-the-shell');
  const output = await runChecked(['env'], { env: { PATRONI_SCOPE: 'on-purpose' } });
  expect(output).not.toContain('from-the-shell');
  expect(output).toContain('PATRONI_SCOPE=on-purpose');
});
