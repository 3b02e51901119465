// This needs a process of its own, because the test runner has already loaded node:tls.
import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { createAuthority } from '../../../src/features/admin/tls/authority.ts';

const MODULE = new URL('../../../dist/features/admin/tls/certificates.js', import.meta.url).href;

test('TLS works in a process that has first read a certificate', async () => {
  const { certificate } = await createAuthority('shop', new Date());
  const code = `
    import { readFileSync } from 'node:fs';
    import { certificatesIn, summaryOf } from ${JSON.stringify(MODULE)};
    const summaries = certificatesIn(readFileSync(0, 'utf8')).map(summaryOf);
    const { createSecureContext } = await import('node:tls');
    createSecureContext();
    process.stdout.write(summaries[0].commonName);`;
  const options = { input: certificate, encoding: 'utf8', timeout: 20_000 } as const;
  expect(execFileSync(process.execPath, ['--input-type=module', '--eval', code], options)).toContain('shop');
});
