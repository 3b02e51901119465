import { expect, test } from 'vitest';
import { DemoRig, lastLine } from '../../integration/demo/demo-rig.ts';
import { lacksVersion } from '../../support/major-upgrade.ts';
import { binDirOf } from '../../support/postgres-versions.ts';
import { NEEDS_PROXIES } from '../../support/routing.ts';

test.skipIf(lacksVersion(17, 18) || NEEDS_PROXIES[0])('the demo upgrades without an error for its client', async () => {
  const demo = new DemoRig({ binDirs: [18, 17].flatMap((version) => binDirOf(version) ?? []) });
  const { code, text } = await demo.run('--members', '2', '--script', 'upgrade; upgrade; quit');
  expect(code, text).toBe(0);
  expect(text).toMatch(/runs PostgreSQL 18[^]*Removed the old files[^]*18 is the newest version/);
  expect(lastLine(text)).toMatch(/recovered=yes .*lost=0 .*errors=0/);
  expect(demo.leftProcesses()).toEqual([]);
});
