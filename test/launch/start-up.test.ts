import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { PACKAGE_ROOT } from '../../src/local/paths.ts';

/** zod is part of the bundle, so only its global variable shows that it has run. */
function loadsZod(...args: string[]): string | undefined {
  const probe = `data:text/javascript,process.on('exit', () => console.error('zod:' + ('__zod_globalConfig' in globalThis)))`;
  const command = ['--import', probe, join(PACKAGE_ROOT, 'bin/kornakctl'), ...args];
  return /zod:(\w+)/.exec(spawnSync(process.execPath, command, { env: {}, encoding: 'utf8' }).stderr)?.[1];
}

test('kornakctl declares its commands without loading zod, which would slow down every command', () => {
  expect([loadsZod('--help'), loadsZod('setup', 'plan', 'missing.yml')]).toEqual(['false', 'true']);
});
