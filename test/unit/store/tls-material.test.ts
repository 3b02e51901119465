import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { readTls, tlsStamp } from '../../../src/store/tls-material.ts';

test('an inaccessible TLS file is reported as unusable instead of throwing', () => {
  const directory = mkdtempSync(join(tmpdir(), 'kornak-tls-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  // A symlink loop makes stat fail like a permission error does, even for root.
  const ca = join(directory, 'ca.pem');
  symlinkSync(ca, ca);
  const files = { ca, cert: undefined, key: undefined };
  expect(tlsStamp(files)).toBe(tlsStamp(undefined));
  expect(readTls(files)).toMatchObject({ kind: 'unusable', why: expect.stringContaining('ELOOP') as unknown });
});
