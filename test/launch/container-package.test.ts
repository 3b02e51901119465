import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

const CONTAINERFILE = readFileSync(new URL('../../packaging/container/Containerfile', import.meta.url), 'utf8');

test('the image installs the newest package of its architecture, if build/ still has earlier ones', () => {
  const dir = mkdtempSync(join(tmpdir(), 'kornak-packages-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  for (const name of ['0.9.0_amd64', '0.10.0_amd64', '0.11.0_arm64'])
    writeFileSync(join(dir, `kornak_${name}.deb`), '');
  const files = /^ +(.*\/tmp\/packages\/.*) \$PACKAGES/m.exec(CONTAINERFILE)?.[1]?.replace('/tmp/packages', dir);
  const chosen = execFileSync('sh', ['-c', `dpkg() { echo amd64; }; echo ${files}`], { encoding: 'utf8' });
  expect(chosen.trim()).toBe(join(dir, 'kornak_0.10.0_amd64.deb'));
});
