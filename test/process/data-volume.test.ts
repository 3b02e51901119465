import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { test } from 'vitest';
import { awaitDataVolume } from '../../src/agent/data-volume.ts';
import type { LocalConfig } from '../../src/config/local-config.ts';
import { until } from '../../src/local/wait.ts';
import { scratchDirectory } from '../support/restores.ts';

function startAgent(dataDir: string, stateDir = `${dataDir}.kornak`) {
  const codes: string[] = [];
  const log = { log: (_level: string, _text: string, fields: { code: string }) => void codes.push(fields.code) };
  const config = { postgresql: { dataDir }, kornak: { stateDir } };
  return { codes, continues: awaitDataVolume(config as LocalConfig, log) };
}

test('the agent waits for a recorded mount point, even if it has old data, until the record is deleted', async () => {
  const dir = scratchDirectory('data');
  writeFileSync(`${dir}/data/PG_VERSION`, '15\n');
  writeFileSync(`${dir}/data-volume.json`, JSON.stringify({ version: 1, dataDir: `${dir}/data`, mountPoint: dir }));
  await startAgent(`${dir}/elsewhere`, dir).continues;
  const { codes, continues } = startAgent(`${dir}/data`, dir);
  await until('it waits', () => codes.includes('KN1117'));
  rmSync(`${dir}/data-volume.json`);
  await continues;
});

test('without a record, it waits only for a directory that it cannot create', async () => {
  const dir = scratchDirectory();
  await startAgent(`${dir}/new/data`).continues;
  // Not even root may create anything below a link to itself.
  symlinkSync('volume', `${dir}/volume`);
  const { codes, continues } = startAgent(`${dir}/volume/data`);
  await until('it waits', () => codes.includes('KN1118'));
  rmSync(`${dir}/volume`);
  mkdirSync(`${dir}/volume/data`, { recursive: true });
  await continues;
});
