// Tests the generated configuration on real servers.
import { chmodSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { BootstrapMethod } from '../../../src/core/model/user-programs.ts';
import { PostgresBench, type PostgresMember, SETTINGS } from '../../support/postgres-member.ts';

describe('configuration of a server', () => {
  const bench = new PostgresBench();
  let source: PostgresMember;

  beforeAll(async () => {
    const configDir = bench.directory('etc');
    source = await bench.member('source', { configDir, bootstrapPgHba: SETTINGS.pgHba });
  });
  afterAll(() => bench.close());

  test('a new cluster with a separate configuration directory starts with bootstrap.pg_hba', async () => {
    const settings = { ...SETTINGS, pgHba: undefined };
    await source.done({ kind: 'bootstrap', settings });
    await source.done({ kind: 'startPrimary', settings });
    expect(await source.sql('SHOW hba_file')).toEqual([{ hba_file: join(bench.dir, 'etc/pg_hba.conf') }]);
  });

  test('a cluster bootstrapped from a copy never writes to its source’s archive, despite ALTER SYSTEM', async () => {
    const archive = bench.directory('archive');
    await source.sql(
      "ALTER SYSTEM SET archive_mode = 'on'",
      `ALTER SYSTEM SET archive_command = 'cp %p ${archive}/%f'`,
      "ALTER SYSTEM SET restore_command = 'false'",
      "ALTER SYSTEM SET recovery_target_name = 'of the source'",
    );
    const seen = join(bench.directory('seen'), 'arguments');
    const script = join(bench.dir, 'copy.sh');
    const copy = `/usr/lib/postgresql/15/bin/pg_basebackup -D "$1" -h 127.0.0.1 -p ${source.options.port} -U replicator -c fast`;
    writeFileSync(script, `#!/bin/sh\nPGPASSWORD='r3pl:s3cret' ${copy}\n`);
    chmodSync(script, 0o755);
    const method: BootstrapMethod = {
      name: 'copy',
      words: [script, join(bench.dir, 'copied/data')],
      extras: [],
      withParams: false,
      keepsRecoveryConf: false,
      recoveryConf: {
        restore_command: `KEY=s3cret cp postmaster.opts ${seen}; false`,
        recovery_target: 'immediate',
        standby_mode: 'off',
      },
    };
    const copied = await bench.member('copied', { bootstrapMethod: method });
    await copied.done({ kind: 'bootstrap', settings: SETTINGS });
    expect(readFileSync(seen, 'utf8')).not.toContain('s3cret');
    expect(readdirSync(archive)).toEqual([]);
    expect(existsSync(join(copied.options.dataDir, 'pg_wal/00000002.history'))).toBe(true);
  });
});
