// The positions themselves are tested on real standbys, in test/long/sync/closed-standby.test.ts.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { AGENT_ERRORS } from '../../src/errors/agent.ts';
import { LEAST } from '../unit/config/written-config.ts';

const KORNAK = resolve(import.meta.dirname, '../../bin/kornak');

test('kornak --wal-position prints no position for a member without data, and creates nothing', () => {
  const dir = mkdtempSync(join(tmpdir(), 'kornak-position-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const file = join(dir, 'member.yml');
  writeFileSync(file, LEAST);
  const env = { ...process.env, PATRONI_POSTGRESQL_DATA_DIR: join(dir, 'data') };
  expect(spawnSync(process.execPath, [KORNAK, '--wal-position', file], { env, encoding: 'utf8' })).toMatchObject({
    status: 1,
    stdout: '',
    stderr: expect.stringContaining(AGENT_ERRORS.walEndUnknown.code),
  });
  expect(readdirSync(dir)).toEqual(['member.yml']);
});
