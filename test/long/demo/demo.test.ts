import { chmodSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { DemoRig, lastLine } from '../../integration/demo/demo-rig.ts';
import { binDirOf } from '../../support/postgres-versions.ts';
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

test('the verdict waits for an old leader that rejoins slowly', async ({ skip }) => {
  const real = binDirOf(18) ?? skip('PostgreSQL 18 is not installed');
  const slow = mkdtempSync(join(tmpdir(), 'kornak-test-'));
  onTestFinished(() => rmSync(slow, { recursive: true }));
  chmodSync(slow, 0o755);
  for (const name of readdirSync(real)) if (name !== 'pg_rewind') symlinkSync(join(real, name), join(slow, name));
  const script = `#!/bin/sh\n[ $# -gt 1 ] && sleep 35\nexec '${real}/pg_rewind' "$@"\n`;
  writeFileSync(join(slow, 'pg_rewind'), script, { mode: 0o755 });
  const { code, text } = await new DemoRig({ binDirs: [slow] }).run('--script', 'kill-leader; wait 10; restore; quit');
  expect(lastLine(text), text).toMatch(/^demo: recovered=yes .* lost=0 streaming=2\/2/);
  expect(text).toContain('running pg_rewind');
  expect(code).toBe(0);
});
