// apt's hook, with stand-ins for dpkg and systemctl.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { run } from '../../../src/local/process/run.ts';
import { collationRecordPath, writeCollationRecord } from '../../../src/postgres/jobs/collations/collation-record.ts';
import type { PostgresOptions } from '../../../src/postgres/access/base/options.ts';
import { shellFile } from '../../../src/system/shell-file.ts';
import { scratchDirectory } from '../../support/restores.ts';

const RECORD = { major: 15, needsReindex: false, own: {}, wasPrimary: true, changes: [], roles: [], directory: '' };

it('stops the member only for a new C library that its collations use, until the locales match it', async () => {
  const stateDir = scratchDirectory();
  const options = { stateDir } as PostgresOptions;
  const values = { RECORD: collationRecordPath(options), STOPPED: join(stateDir, 'stopped'), UNIT: 'unit' };
  const script = shellFile('setup/render/libc-upgrade.sh', values);
  const hook = async (phase: string, installed: string, dpkg: string): Promise<string> => {
    const outputs = { getconf: `glibc ${installed}`, 'dpkg-deb': dpkg, 'dpkg-query': dpkg, systemctl: '$*' };
    for (const [name, text] of Object.entries(outputs))
      await writeFile(join(stateDir, name), `#!/bin/sh\necho "${text}"`, { mode: 0o755 });
    const command = ['env', `PATH=${stateDir}:/usr/bin:/bin`, 'bash', '--norc', '-c', script, 'hook', phase];
    return (await run(command, { input: '/cache/sed_4.deb\n/cache/locales-all_2_amd64.deb\n' })).stdout;
  };

  await writeCollationRecord(options, { ...RECORD, providers: ['i'] });
  expect(await hook('before', '2.36', '2.41-12')).toBe('');
  await writeCollationRecord(options, { ...RECORD, providers: ['c', 'i'] });
  expect(await hook('before', '2.36', '2.36-9+deb12u14')).toBe('');
  expect(await hook('after', '2.36', 'installed 2.36-9+deb12u14')).toBe('');
  expect(await hook('before', '2.36', '2.41-12')).toContain('stop unit');
  expect(await hook('after', '2.41', 'installed 2.41-12\nunpacked 2.41-12')).toBe('');
  expect(await hook('after', '2.41', 'installed 2.41-12\nnot-installed \ninstalled 2.41-12')).toContain('start');
});
