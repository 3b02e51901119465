import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { SharedReads } from '../../../src/postgres/access/conf/file-reads.ts';

test('a write of the configuration reads each file once, and the next write sees every change', async () => {
  const dir = mkdtempSync(`${tmpdir()}/kornak-reads-`);
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const edited = `${dir}/edited.conf`;
  const broken = `${dir}/broken.conf`;
  const first = new SharedReads();
  await Promise.all([first.text(edited), first.exists(edited), first.text(broken)]);
  writeFileSync(edited, 'port = 1');
  mkdirSync(broken);
  expect(await first.text(edited)).toBeUndefined();

  const second = new SharedReads(first);
  expect([await second.text(edited), await second.exists(edited)]).toEqual(['port = 1', true]);
  await expect(second.text(broken)).rejects.toMatchObject({ code: 'EISDIR' });
});
