import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { certificateDefect, type KeyPair } from '../../../src/features/admin/tls/certificates.ts';
import { type Phase, replacementRecord } from '../../../src/setup/credentials/ca-replacement.ts';
import { authorityNotes, completeSecrets } from '../../../src/setup/credentials/complete-secrets.ts';
import type { Secrets } from '../../../src/setup/credentials/directory.ts';
import { chooseReplacement, type ReplaceCaOptions } from '../../../src/setup/replace-ca.ts';
import { createAuthority } from '../../../src/setup/tls/authority.ts';
import { planFor, running, specOf, titlesOf } from './fixtures.ts';

const [now, dir, spec] = [new Date('2030-01-01'), '/ops/shop.secrets', specOf([1])];

function choose(stored: Secrets, options: Partial<ReplaceCaOptions> = {}) {
  return chooseReplacement({ file: 'cluster.yml', ...options }, { cluster: 'shop', dir, stored }, now);
}

function trusts(verifier: Secrets, server: Secrets): boolean {
  return ['postgresql', 'restapi', 'etcd', 'etcd-server'].every((service) => {
    const [certificate = '', key = ''] = ['crt', 'key'].map((type) => server.get(`hosts/n1/${service}.${type}`));
    return (
      certificateDefect({ certificate, key }, { hosts: [], authorities: verifier.get('ca.crt'), now }) === undefined
    );
  });
}

function inOneFile({ certificate, key }: KeyPair): Partial<ReplaceCaOptions> {
  const scratch = mkdtempSync(join(tmpdir(), 'kornak-ca-'));
  const path = join(scratch, 'ca.pem');
  onTestFinished(() => rmSync(scratch, { recursive: true }));
  writeFileSync(path, certificate + key);
  return { caCert: path, caKey: path };
}

describe('a replacement of the CA', async () => {
  const before = await completeSecrets({ spec, dir, stored: new Map(), hosts: spec.hosts, now });
  const replacement = await choose(before);
  const enter = (phase: Phase | 'done', stored: Secrets, onHosts = stored) =>
    completeSecrets({
      spec,
      dir,
      now,
      stored: new Map([...stored, ...replacementRecord(replacement, phase)]),
      hosts: running(spec, spec, onHosts).hosts,
    });
  const trust = await enter('trust', before);
  const issue = await enter('issue', trust);
  const retire = await enter('retire', issue);

  it.each([
    ['trust', before, trust],
    ['issue', trust, issue],
    ['retire', issue, retire],
  ])('keeps hosts connected while some have entered the phase %s', (_, earlier, later) => {
    expect([trusts(earlier, later), trusts(later, earlier)]).toEqual([true, true]);
    expect(titlesOf(planFor(spec, running(spec, spec, earlier), later), /restart kornak-(haproxy|pgbouncer)/)).toEqual(
      [],
    );
  });

  it('ends with only the new CA', async () => {
    const done = await enter('done', retire);
    expect([trusts(done, before), trusts(before, done)]).toEqual([false, false]);
    expect(planFor(spec, running(spec, spec, retire), done).stages).toEqual([]);
    expect(authorityNotes(done, dir, now)).toEqual([]);
  });

  it('continues after an interruption between the certificate and its key', async () => {
    expect(await choose(trust)).toEqual(replacement);
    expect(await enter('retire', new Map([...issue, ['ca.crt', replacement.next.certificate]]), issue)).toEqual(retire);
  });

  it('refuses a host that has missed a phase, and an outdated copy of the secrets', async () => {
    await expect(enter('issue', trust, before)).rejects.toMatchObject({ problem: { code: 'KN0805' } });
    await expect(enter('trust', trust, retire)).rejects.toMatchObject({ problem: { code: 'KN0805' } });
  });

  it("takes the user's CA, without publishing its key", async () => {
    const own = await createAuthority('own', now);
    expect((await choose(before, inOneFile(own))).next.certificate).toBe(own.certificate);
    await expect(choose(trust, inOneFile(own))).rejects.toMatchObject({ problem: { code: 'KN0848' } });
  });

  it('refuses the current CA, one that expires soon, and --finish as the first step', async () => {
    for (const authority of [replacement.previous, await createAuthority('short', now, 30)])
      await expect(choose(before, inOneFile(authority))).rejects.toMatchObject({ problem: { code: 'KN0720' } });
    await expect(choose(before, { finish: true })).rejects.toMatchObject({ problem: { code: 'KN0847' } });
  });

  it('is recommended shortly before the CA expires', () => {
    expect(authorityNotes(before, dir, new Date('2039-12-01')).join()).toContain('2039-12-30');
  });
});
