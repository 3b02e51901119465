import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { withArchiving } from '../../../src/postgres/access/conf/archiving.ts';
import type { PostgresOptions } from '../../../src/postgres/access/base/options.ts';

const COMMANDS = { archive_command: 'push', restore_command: 'get' };
const ALL = { ...COMMANDS, archive_mode: 'on', archive_timeout: '60s' };

interface Own {
  readonly files?: Readonly<Record<string, string>>;
  readonly parameters?: Readonly<Record<string, string>>;
  readonly recoveryConf?: Readonly<Record<string, string>>;
}

async function written({ files = {}, parameters = {}, recoveryConf }: Own) {
  const dataDir = await mkdtemp(join(tmpdir(), 'kornak-test-'));
  onTestFinished(() => rm(dataDir, { recursive: true }));
  for (const [name, text] of Object.entries(files)) await writeFile(join(dataDir, name), text);
  const options = { dataDir, recoveryConf, archiving: () => COMMANDS } as unknown as PostgresOptions;
  return Object.fromEntries(await withArchiving(options, Object.entries(parameters), new Map()));
}

test('empty commands and a leftover archive_mode are not an archiving setup', async () => {
  const files = { 'postgresql.base.conf': "archive_mode = off\n#archive_command = 'cp'\nrestore_command = ''\n" };
  expect(await written({ files, parameters: { Archive_Command: '' } })).toEqual(ALL);
});

test.each<Own>([
  { parameters: { archive_command: 'cp %p /archive' } },
  { parameters: { archive_library: 'basic_archive' } },
  { files: { 'postgresql.auto.conf': "archive_command = 'cp'" } },
  { files: { 'postgresql.base.conf': "include 'more.conf'", 'more.conf': "archive_command = 'cp'" } },
])("nothing is added beside the user's own archiving: %j", async (own) => {
  expect(await written(own)).toEqual(own.parameters ?? {});
});

test("the user's other settings stay", async () => {
  const own = { parameters: { archive_mode: 'always', archive_timeout: '0' }, recoveryConf: { restore_command: 'cp' } };
  expect(await written(own)).toEqual({ ...own.parameters, archive_command: 'push' });
});
