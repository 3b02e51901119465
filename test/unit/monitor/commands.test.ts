import { expect, it } from 'vitest';
import { runCtl } from '../ctl/run-ctl.ts';

it('refuses a value of --bundle that may be the name of a cluster', async () => {
  const { code, opened } = await runCtl(['doctor', '--bundle', 'billing'], { clusters: {} });
  expect([code, opened]).toEqual([2, undefined]);
});

it.each([[[]], [['./billing']], [['billing.tar.gz']]])('accepts --bundle with %j', async (value) => {
  // With an unknown cluster, doctor ends before it writes the file.
  expect((await runCtl(['doctor', 'unknown', '--bundle', ...value])).code).toBe(3);
});
