import { X509Certificate } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { completeSecrets } from '../../../src/setup/credentials/complete-secrets.ts';
import { UNITS } from '../../../src/setup/render/layout.ts';
import { planFor, refusalOf, running, specOf, titlesOf } from './fixtures.ts';

const withProxy = (keys: string) => specOf([1, 2, 3], `proxy: {${keys}}`);
const SPEC = withProxy('virtual_ip: 10.0.0.100');
const stepsOf = (before = SPEC, after = SPEC) => titlesOf(planFor(after, running(before, after)), /^n1: /);

describe('the virtual IP', () => {
  it.each(['10.0.0.2', '10.0.0.100/24', 'db.example.com', '"fd00::1"', '10.0.0.100, hosts: [n1]'])(
    'cannot be %s',
    (text) => {
      expect(refusalOf(() => withProxy(`virtual_ip: ${text}`))?.code).toBe('KN0801');
    },
  );

  it('is in the certificate of a node that is no proxy host', async () => {
    const spec = withProxy('virtual_ip: 10.0.0.100, hosts: [n2, n3]');
    const secrets = await completeSecrets({ spec, dir: '', stored: new Map(), hosts: spec.hosts, now: new Date() });
    expect(new X509Certificate(secrets.get('hosts/n1/postgresql.crt') ?? '').checkIP('10.0.0.100')).toBeDefined();
  });

  it('is added last, and without a restart', () => {
    const steps = stepsOf(withProxy(''));
    expect(steps.at(-1)).toBe(`n1: enable and start ${UNITS.keepalived}`);
    expect(steps.join()).not.toContain('restart');
  });

  it('is released before its files are deleted', () => {
    expect(stepsOf(SPEC, withProxy(''))[0]).toBe(`n1: stop and disable ${UNITS.keepalived}`);
  });

  it('leaves a host before its proxies stop', () => {
    const steps = stepsOf(SPEC, withProxy('virtual_ip: 10.0.0.100, hosts: [n2, n3]'));
    expect(steps.find((title) => title.includes('stop'))).toContain(UNITS.keepalived);
  });
});
