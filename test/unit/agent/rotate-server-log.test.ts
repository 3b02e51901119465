import { closeSync, mkdirSync, mkdtempSync, openSync, readdirSync, readFileSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { rotateServerLog } from '../../../src/agent/log/rotate-server-log.ts';

function openLog() {
  const dir = mkdtempSync(join(tmpdir(), 'kornak-log-'));
  const path = join(dir, 'postgres.log');
  const fd = openSync(path, 'a');
  onTestFinished(() => {
    closeSync(fd);
    rmSync(dir, { recursive: true });
  });
  return {
    path,
    contents: () =>
      readdirSync(dir)
        .toSorted()
        .map((name) => readFileSync(join(dir, name), 'utf8')),
    write(text: string, copyBytes = 1e7, freeBytes?: number) {
      writeSync(fd, text);
      return rotateServerLog(path, { rotateBytes: 4, copyBytes, oldFiles: 2 }, freeBytes);
    },
  };
}

describe('the rotation of postgres.log', () => {
  it('keeps the newest files while the server has the log open', async () => {
    const log = openLog();
    for (const text of ['first', 'second', 'third', 'now']) await log.write(text);
    expect(log.contents()).toEqual(['now', 'third', 'second']);
  });

  it('keeps the end of a huge log, and says how much it dropped', async () => {
    const log = openLog();
    const text = '0123456789'.repeat(300_000);
    expect(await log.write(text, 2_500_003)).toBe(499_997);
    expect(log.contents()).toEqual(['', text.slice(499_997)]);
  });

  it('keeps the last lines on a full disk', async () => {
    const log = openLog();
    await log.write(`${'x'.repeat(3e6)}PANIC`, 1e7, 0);
    expect(log.contents().map((text) => text.slice(-6))).toEqual(['', 'xPANIC']);
  });

  it('leaves the log alone if it cannot be copied', async () => {
    const log = openLog();
    mkdirSync(`${log.path}.0`);
    await expect(log.write('first')).rejects.toThrow('postgres.log.0');
    expect(readFileSync(log.path, 'utf8')).toBe('first');
  });
});
