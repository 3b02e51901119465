import { expect, test } from 'vitest';
import { DemoRig, lastLine } from '../../integration/demo/demo-rig.ts';
import { HAS_PGBACKREST } from '../../support/backups.ts';

test.skipIf(!HAS_PGBACKREST)('the demo backs up, drops its table and restores it without losing a row', async () => {
  const demo = new DemoRig();
  const { code, text } = await demo.run('--members', '2', '--script', 'drop-table; back-up; drop-table; restore; quit');
  expect(code, text).toBe(0);
  expect(text).toMatch(/back up first[^]*DROP TABLE[^]*restore --table [^]*Restored public\./);
  expect(lastLine(text)).toMatch(/recovered=yes .*lost=0/);
  expect(demo.leftProcesses()).toEqual([]);
});
