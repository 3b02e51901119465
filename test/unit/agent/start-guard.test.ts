import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { GuardClient } from '../../../src/agent/guard/guard-client.ts';
import { guardNodeOptions, startGuard } from '../../../src/agent/guard/start-guard.ts';
import type { GuardPlace } from '../../../src/agent/guard/start-guard.ts';
import { ALREADY_RUNNING_EXIT_CODE } from '../../../src/guard/protocol.ts';

let directory: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'kornak-start-guard-'));
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

/** A guard whose program is `source`. */
function guardRunning(source: string, name = 'guard'): GuardPlace {
  const program = join(directory, `${name}.cjs`);
  writeFileSync(program, source);
  return { dataDir: directory, stateDir: directory, program };
}

function failureOf(place: GuardPlace): Promise<string> {
  return new Promise((resolve, reject) => void startGuard(place, resolve).catch(reject));
}

describe('starting the guard', () => {
  test.each([
    ['20.19.0', true],
    ['22.12.0', true],
    ['24.0.0', false],
  ])('Node.js %s gets --no-expose-wasm: %s', (version, expected) => {
    expect(guardNodeOptions(version).includes('--no-expose-wasm')).toBe(expected);
  });

  test('this Node.js accepts the options without a warning', async () => {
    expect(await failureOf(guardRunning(''))).toMatch(/^it exited with code 0; it wrote nothing/);
  });

  test('reports the exit code and only the output of this attempt', async () => {
    writeFileSync(join(directory, 'guard.log'), 'from an earlier guard\n');
    const failure = await failureOf(guardRunning('console.error("first\\nsecond"); process.exit(9)'));
    expect(failure).toBe(`it exited with code 9; output in ${directory}/guard.log: first second`);
  });

  test('reports the output after truncating an oversized log', async () => {
    writeFileSync(join(directory, 'guard.log'), 'x'.repeat(1_048_577));
    expect(await failureOf(guardRunning('console.error("broken"); process.exit(1)'))).toMatch(/: broken$/);
  });

  test('reports the signal that terminated it', async () => {
    expect(await failureOf(guardRunning('process.kill(process.pid, "SIGKILL")'))).toContain('terminated by SIGKILL');
  });

  test('does not report a guard that exits because another one is running', async () => {
    const failures: string[] = [];
    const second = guardRunning(`console.log(process.pid); process.exit(${ALREADY_RUNNING_EXIT_CODE})`, 'second');
    await startGuard(second, (why) => failures.push(why));
    const hasExited = (): boolean => {
      const pid = readFileSync(join(directory, 'guard.log'), 'utf8').trim();
      return pid !== '' && !existsSync(`/proc/${pid}`);
    };
    await expect.poll(hasExited, { timeout: 15_000 }).toBe(true);
    // A report of the first exit would arrive before the report of this later one.
    await failureOf(guardRunning('process.exit(1)'));
    expect(failures).toEqual([]);
  });

  test('the client logs a failed start as an error', async () => {
    const place = { dataDir: directory, stateDir: directory, program: join(directory, 'missing.js') };
    const reports: { text: string; level: string }[] = [];
    const client = new GuardClient(place, (text, level) => reports.push({ text, level }));
    try {
      expect(await client.state(500)).toMatchObject({ kind: 'unanswered' });
      await expect.poll(() => reports[0]?.level, { timeout: 15_000 }).toBe('ERROR');
      expect(reports[0]?.text).toMatch(/exited with code 1.*Cannot find module/);
    } finally {
      client.close();
    }
  });
});
