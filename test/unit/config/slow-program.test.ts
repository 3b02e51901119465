import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { checkPrograms } from '../../../src/config/checks/check-programs.ts';
import { REQUIRED_PROGRAMS } from '../../../src/config/checks/find-bin-dir.ts';

test.each([
  ['exit 1', 'error'],
  ['exec sleep 60', 'warning'],
])(
  'a postgres that answers --version with "%s" gets the severity %s',
  { timeout: 30_000 },
  async (script, severity) => {
    const dir = mkdtempSync(join(tmpdir(), 'kornak-programs-'));
    onTestFinished(() => rmSync(dir, { recursive: true }));
    writeFileSync(join(dir, 'PG_VERSION'), '15\n');
    for (const name of [...REQUIRED_PROGRAMS, 'pg_rewind'])
      writeFileSync(join(dir, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
    const postgresql = { dataDir: dir, binDir: dir, binNames: { postgres: 'postgres', pg_rewind: 'pg_rewind' } };
    expect(await checkPrograms({ postgresql }, {})).toMatchObject([{ kind: 'unusableProgram', severity }]);
  },
);
