// What `npm run release` refuses. test/long/packaging/install.test.ts builds and installs its files.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { buildScratchPackage } from './scratch-package.ts';

test.each([
  [['--tag', 'v1.2.4'], '2026-01-31', 'package.json has version 1.2.3'],
  [['--tag', 'v1.2.3'], 'unreleased', '"## 1.2.3 (YYYY-MM-DD)"'],
  [['--tag', 'v1.2.3'], '2026-01-31', 'uncommitted changes'],
  [['--allow-dirty'], 'unreleased', 'the package failed'],
  [['--allow-dirty', '--include', 'earlier'], 'unreleased', '--include needs --sign-key'],
  [['--allow-dirty', '--sign-key', 'unknown'], 'unreleased', 'cannot sign the release'],
])('%j with the date %s fails and leaves no files: %s', (args, date, message) => {
  const scratch = buildScratchPackage(['scripts']);
  onTestFinished(() => scratch.remove());
  scratch.write('package.json', '{ "version": "1.2.3" }');
  scratch.write('CHANGELOG.md', `# Changelog\n\n## 1.2.3 (${date})\n`);
  scratch.write('scripts/package.mjs', "throw new Error('the package failed');");
  execFileSync('git', ['init', '--quiet', scratch.root]);

  const outcome = scratch.run(join(scratch.root, 'scripts/release.mjs'), args, {
    env: { SOURCE_DATE_EPOCH: '1', GNUPGHOME: join(scratch.root, 'no-keyring') },
  });

  expect(outcome).toMatchObject({ status: 1, stderr: expect.stringContaining(message) as string });
  expect(scratch.list().filter((path) => path.startsWith('build/'))).toEqual([]);
});
