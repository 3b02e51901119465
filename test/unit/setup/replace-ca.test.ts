import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { certificateDefect, type KeyPair } from '../../../src/features/admin/tls/certificates.ts';
import { type Phase, replacementRecord } from '../../../src/setup/credentials/ca-replacement.ts';
import { authorityNotes, completeSecrets } from '../../../src/setup/credentials/complete-secrets.ts';
import type { Secrets } from '../../../src/setup/render/secrets.ts';
import { planAfterExpiry } from '../../../src/setup/plan/expired-certificates.ts';
import type { Shell } from '../../../src/setup/remote/shell.ts';
import { checkServed, chooseReplacement, type ReplaceCaOptions } from '../../../src/setup/replace-ca.ts';
import { createAuthority } from '../../../src/features/admin/tls/authority.ts';
import { blueprintOf, planFor, running, specOf, titlesOf } from './fixtures.ts';

const now = new Date('2030-01-01');
const dir = '/ops/shop.secrets';
const spec = specOf([1]);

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

  const check = (pooler: Secrets, services = ['postgresql', 'restapi'], file = spec) => {
    const run: Shell['run'] = (script) => {
      const stdout = script.includes('s_client')
        ? (pooler.get('hosts/n1/postgresql.crt') ?? '')
        : JSON.stringify([{ host: 'n1', services, status: 'ok' }]);
      return Promise.resolve({ kind: 'exited', code: 0, stdout, stderr: '' });
    };
    return checkServed({ spec: file, shellFor: () => ({ run }) as Shell }, retire);
  };

  it('does not end until PgBouncer presents its new certificate', async () => {
    for (const pooler of [before, new Map<string, string>()])
      await expect(check(pooler)).rejects.toMatchObject({ problem: { code: 'KN0850' } });
    await expect(check(issue)).resolves.toBeUndefined();
  });

  it('ends in an adopted cluster whose REST API has no TLS', async () => {
    const adopted = specOf([1], `adopt: {system_identifier: '7431234567890123456', rest_tls: false}`);
    await expect(check(issue, ['postgresql'], adopted)).resolves.toBeUndefined();
  });

  it('is recommended shortly before the CA expires', () => {
    expect(authorityNotes(before, dir, new Date('2039-12-01')).join()).toContain('2039-12-29');
  });
});

describe('after an expiry', () => {
  const installedIn = async (year: string) => {
    const short = { ...spec, certificateDays: 825 };
    const stored = await completeSecrets({
      spec: short,
      dir,
      stored: new Map(),
      hosts: spec.hosts,
      now: new Date(year),
    });
    const healthy = running(spec, spec, stored);
    const locked: typeof healthy = { ...healthy, etcd: undefined, cluster: undefined };
    const renew = (more: Secrets = new Map()) =>
      completeSecrets({ spec, dir, stored: new Map([...stored, ...more]), hosts: healthy.hosts, now });
    const orderOf = (secrets: Secrets, observation = locked) =>
      planAfterExpiry({ observation, base: blueprintOf(spec, secrets), packageFile: undefined }, now)
        ?.stages.flatMap(({ steps }) => steps)
        .flatMap((step) =>
          step.kind === 'files' ? `${step.changes.length} files` : (/suspend|^start/.exec(step.kind) ?? []),
        )
        .join();
    return { stored, healthy, renew, orderOf };
  };

  it('of the CA, apply refuses, and a replacement installs everything at once', async () => {
    const { stored, renew, orderOf } = await installedIn('2019');
    await expect(renew()).rejects.toMatchObject({ problem: { code: 'KN0851' } });
    const secrets = await renew(replacementRecord(await choose(stored), 'retire'));
    expect(trusts(secrets, secrets)).toBe(true);
    expect(orderOf(secrets)).toBe('suspend,suspend,10 files,start,start');
  });

  it('of the certificates, apply keeps the CA, and stops nothing while it can see a primary', async () => {
    const { healthy, renew, orderOf } = await installedIn('2026');
    expect(orderOf(await renew())).toBe('suspend,suspend,8 files,start,start');
    expect(orderOf(await renew(), healthy)).toBeUndefined();
  });

  it('that is still ahead, a silent cluster is not restarted', async () => {
    const { renew, orderOf } = await installedIn('2027-11');
    expect(orderOf(await renew())).toBeUndefined();
  });
});
