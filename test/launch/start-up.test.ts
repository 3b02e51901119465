import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { PACKAGE_ROOT } from '../../src/local/paths.ts';

test('kornakctl declares its commands without loading zod, which would slow down every command', () => {
  const { status, stderr } = spawnSync(process.execPath, [join(PACKAGE_ROOT, 'bin/kornakctl'), '--help'], {
    env: { NODE_DEBUG: 'module' },
    encoding: 'utf8',
  });
  expect({ status, isTraced: stderr.includes('MODULE'), loadsZod: stderr.includes('/zod/') }).toEqual({
    status: 0,
    isTraced: true,
    loadsZod: false,
  });
});
