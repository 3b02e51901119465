import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { DemoRig, lastLine } from '../../integration/demo/demo-rig.ts';
import { eventually } from '../../support/real-clock.ts';

test('a killed agent is started again; a kept cluster is resumed with what was written to it', async () => {
  const demo = new DemoRig();
  const first = await demo.run('--keep', '--script', 'wait 1; kill-agent; wait 3; quit');
  expect(first.code, first.text).toBe(0);
  const logs = [1, 2, 3].map((number) => readFileSync(join(demo.dir, `node-${number}.log`), 'utf8'));
  expect(logs.filter((text) => text.includes('was terminated by SIGKILL; restarting it'))).toHaveLength(1);
  expect(demo.leftProcesses()).toEqual([]);
  const passwords = readFileSync(join(demo.dir, 'pgpass'), 'utf8');
  const second = await demo.run('--script', 'kill-postgres; wait 1; quit');
  expect(second.text).toContain('resuming the cluster');
  expect(second.code, second.text).toBe(0);
  expect(readFileSync(join(demo.dir, 'pgpass'), 'utf8')).toBe(passwords);
});

test('a signal stops everything immediately, including frozen processes', async () => {
  const demo = new DemoRig();
  const running = demo.start('--script', 'freeze-leader; wait 600');
  await eventually(
    'the leader is frozen',
    () => Promise.resolve(running.text().includes('you: freeze-leader')),
    60_000,
  );
  running.process.kill('SIGTERM');
  await running.ended;
  expect(lastLine(running.text())).toMatch(/^demo: recovered=no .* streaming=\d\/\d errors=\d+$/);
  expect(demo.leftProcesses()).toEqual([]);
});
