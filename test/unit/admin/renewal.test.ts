import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Terminal } from '../../../src/ctl/terminal/terminal.ts';
import { certificatesIn, type KeyPair, summaryOf } from '../../../src/features/admin/tls/certificates.ts';
import { createAuthority, issueCertificate } from '../../../src/features/admin/tls/authority.ts';
import { pairPath, writePair } from '../../../src/features/admin/cli/tls/directory.ts';
import { type Entry, withEtcdServers } from '../../../src/features/admin/cli/tls/inventory.ts';
import {
  expiringAuthority,
  givenReplacements,
  issuedReplacements,
  type SelectionFlags,
} from '../../../src/features/admin/cli/tls/replacements.ts';

const dir = mkdtempSync(join(tmpdir(), 'kornak-renewal-'));
const day = (number: number): Date => new Date(Date.UTC(2030, 0, 1 + number));
let authority: KeyPair;

beforeAll(async () => {
  authority = await createAuthority('shop', day(0));
  await writePair(join(dir, 'ca'), authority);
});
afterAll(() => rmSync(dir, { recursive: true }));

async function installed(owner: string, issuer = authority, at = day(0)): Promise<Entry> {
  const { certificate } = await issueCertificate(
    issuer,
    { commonName: 'client-name', hosts: ['10.0.0.1', 'db.example.com'] },
    at,
  );
  const files = { certfile: '/a.crt', keyfile: '/a.key', defect: undefined, blocker: undefined };
  return { owner, agent: undefined, services: ['postgresql'], hosts: ['10.0.0.1'], certificate, ...files };
}

function renewed(entry: Entry, now: Date, flags: Partial<SelectionFlags> = {}) {
  const terminal = { now: () => now, talk: () => undefined } as unknown as Terminal;
  return issuedReplacements([entry], dir, { host: [], ...flags }, terminal);
}

describe('renewal', () => {
  it('replaces a certificate in its last 90 days, and keeps its names', async () => {
    const entry = await installed('a');
    expect(await renewed(entry, day(700))).toEqual([]);
    const [replacement] = await renewed(entry, day(800), { host: ['a=new.example.com'] });
    expect(certificatesIn(replacement?.pair.certificate ?? '').map(summaryOf)).toMatchObject([
      { commonName: 'client-name', hosts: ['10.0.0.1', 'db.example.com', 'new.example.com'] },
    ]);
  });

  it('reuses a certificate that was issued but not installed', async () => {
    const entry = await installed('b');
    const [first] = await renewed(entry, day(800));
    if (first !== undefined) await writePair(first.path, first.pair);
    expect(await renewed(entry, day(801))).toMatchObject([{ pair: first?.pair }]);
  });

  it('replaces a certificate from another CA only on request', async () => {
    const entry = await installed('c', await createAuthority('other', day(0)));
    expect(await renewed(entry, day(1), { all: true })).toEqual([]);
    expect(await renewed(entry, day(1), { changeCa: true })).toHaveLength(1);
  });

  it('does not repeat itself shortly before the CA expires, and refuses afterwards', async () => {
    const entry = await installed('d', authority, day(3600));
    expect(await renewed(entry, day(3601))).toEqual([]);
    await expect(renewed(entry, day(3700))).rejects.toMatchObject({ problem: { code: 'KN0720' } });
  });

  it("refuses the user's certificate for another host", async () => {
    await writePair(
      pairPath(dir, 'e', 'postgresql'),
      await issueCertificate(authority, { commonName: 'e', hosts: ['10.0.0.2'] }, day(0)),
    );
    await expect(givenReplacements([await installed('e')], dir, day(1))).rejects.toThrow(
      'it is not valid for 10.0.0.1',
    );
  });

  it.each([
    ['etcd-server', true],
    ['etcd-server', false],
    ['etcd', false],
  ])("refuses another host's %s certificate; etcd answers: %s", async (service, answers) => {
    const reported = { ...(await installed('f')), services: [service], hosts: [] };
    const entries = withEtcdServers([reported], answers ? [{ ...reported, hosts: ['10.0.0.1'] }] : []);
    const offer = async (host: string) => {
      const hosts = [host, 'localhost', ...(answers ? ['db.example.com'] : [])];
      await writePair(
        pairPath(dir, 'f', service),
        await issueCertificate(authority, { commonName: undefined, hosts }, day(0)),
      );
      return givenReplacements(entries, dir, day(1));
    };
    await expect(offer('10.0.0.2')).rejects.toThrow('it is not valid for 10.0.0.1');
    expect(await offer('10.0.0.1')).toHaveLength(1);
  });

  it('reports a CA that is about to expire, unless the renewal leaves it', async () => {
    const entry = await installed('g', authority, day(3500));
    expect(expiringAuthority([entry], [], authority.certificate, day(3501))).toBeUndefined();
    expect(expiringAuthority([entry], [], authority.certificate, day(3601))?.code).toBe('KN0729');
    const foreign = {
      ...(await installed('g', await createAuthority('old', day(0), 9))),
      ca_expires_at: day(9).toISOString(),
    };
    expect(expiringAuthority([foreign], [], '', day(1))?.code).toBe('KN0729');
    expect(
      expiringAuthority([foreign], await renewed(foreign, day(1), { changeCa: true }), authority.certificate, day(1)),
    ).toBeUndefined();
  });

  it("keeps a member's name inside the directory", () => {
    expect(pairPath('/tls', '..', '../x')).toBe('/tls/hosts/%2e./%2e.%2fx');
  });
});
