// Which programs a member runs after a major upgrade.
import { chownSync, existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { findMemberBinaries } from '../../../src/postgres/access/programs/binaries.ts';
import { deadlineIn } from '../../../src/system/deadline.ts';
import { PROCESS_CLOCK } from '../../../src/system/process-clock.ts';
import { writeUpgradeFile } from '../../../src/system/upgrade-file.ts';

test.runIf(process.getuid?.() === 0)('root does not run recorded programs that others can replace', async () => {
  const dir = mkdtempSync(`${tmpdir()}/kornak-programs-`);
  onTestFinished(() => rmSync(dir, { recursive: true }));
  chownSync(dir, 65_534, 65_534);
  writeFileSync(`${dir}/postgres`, `#!/bin/sh\n: > ${dir}/ran\n`, { mode: 0o755 });
  const options = { dataDir: `${dir}/data`, binDir: `${dir}/old` };
  await writeUpgradeFile(options.dataDir, undefined, { major: 99, binDirs: { 99: dir } });
  expect(await findMemberBinaries(options, deadlineIn(PROCESS_CLOCK, 10_000))).toMatchObject({ kind: 'missing' });
  expect(existsSync(`${dir}/ran`)).toBe(false);
});
