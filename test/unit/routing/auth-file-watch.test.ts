import { mkdtemp, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { AuthFileWatch } from '../../../src/features/routing/pgbouncer/auth-file-watch.ts';
import type { AdminConsole } from '../../../src/features/routing/pgbouncer/console.ts';

test("the probe's pool reconnects for ten minutes after an edit, because the reload may come later", async () => {
  const dir = await mkdtemp(join(tmpdir(), 'kornak-auth-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  const path = join(dir, 'users.txt');
  const edit = async () => {
    await writeFile(path, 'text');
    return (await stat(path)).ctimeMs;
  };
  const commands: string[] = [];
  const query = (command: string) => {
    commands.push(command);
    return Promise.resolve([{ key: 'auth_file', value: path }, { name: 'kornak_probe' }]);
  };
  const admin = { query } as unknown as AdminConsole;
  const watch = new AuthFileWatch();
  const reconnectsAt = async (minute: number) => {
    await watch.check(admin, minute * 60_000);
    return commands.splice(0).includes('RECONNECT kornak_probe');
  };

  const createdMs = await edit();
  expect(await reconnectsAt(0)).toBe(false);
  await expect.poll(edit).not.toBe(createdMs);
  expect([await reconnectsAt(1), await reconnectsAt(9), await reconnectsAt(12)]).toEqual([true, true, false]);
});
