import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFile, mkdir, mkdtemp, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { binaryNewerThan, outdatedPrograms } from '../../../src/features/health/facts/programs.ts';
import { until } from '../../../src/local/wait.ts';

test('a service is outdated from the replacement of its binary until it starts a new process', async () => {
  const dir = await mkdtemp(join(tmpdir(), 'kornak-programs-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  const path = join(dir, 'sleep');
  const unit = join(dir, 'kornak-haproxy.service');
  const install = async (): Promise<void> => {
    await copyFile('/bin/sleep', `${path}.new`);
    await rename(`${path}.new`, path);
  };
  const start = async (): Promise<number> => {
    const child = spawn(path, ['600']);
    onTestFinished(() => void child.kill());
    await once(child, 'spawn');
    await writeFile(join(unit, 'cgroup.procs'), `${child.pid}\n`, { flag: 'a' });
    return child.pid ?? 0;
  };
  await mkdir(unit);
  await install();
  const pid = await start();
  expect(await outdatedPrograms(dir, dir)).toEqual([]);
  expect(await binaryNewerThan(pid)).toBeUndefined();

  await until('the times show it too', () => install().then(() => binaryNewerThan(pid, 1_100)));
  expect(await outdatedPrograms(dir, dir)).toEqual([{ program: 'haproxy', path }]);

  await start();
  expect(await outdatedPrograms(dir, dir)).toEqual([]);
});
