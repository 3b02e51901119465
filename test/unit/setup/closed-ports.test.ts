import { describe, expect, it } from 'vitest';
import { POOL_FILTER } from '../../../src/setup/render/pool-filter.ts';
import { planFor, refusalOf, running, specOf, titlesOf, withFacts } from './fixtures.ts';

const SPEC = specOf([1], 'firewall: true');
const RELOAD = 'n1: reload kornak-pgbouncer.service';

describe("PgBouncer's source filter", () => {
  it('is added to a running cluster without a restart', () => {
    const files = new Map(running(SPEC).hosts[0]?.facts.files);
    for (const [path, { content }] of files)
      if (path === POOL_FILTER || content.includes(`-f ${POOL_FILTER}`)) files.delete(path);
    expect(titlesOf(planFor(SPEC, withFacts(running(SPEC), 'n1', { files })))).toEqual(['n1: write 3 files', RELOAD]);
  });

  it.each([
    ['missing', [RELOAD]],
    ['unsupported', []],
  ] as const)('is reported if it is %s', (poolFilterFault, titles) => {
    const plan = planFor(SPEC, withFacts(running(SPEC), 'n1', { poolFilterFault }));
    expect([titlesOf(plan), plan.notes]).toEqual([titles, [expect.stringContaining('n1')]]);
  });
});

describe('firewall.public_ports', () => {
  it('is off unless it is stated, and is turned on and off by a reload', () => {
    const closed = specOf([1], 'firewall: {public_ports: []}');
    for (const plan of [planFor(closed, running(SPEC, closed)), planFor(SPEC, running(closed, SPEC))])
      expect(titlesOf(plan, /service/)).toEqual(['n1: reload kornak-firewall.service']);
  });

  it.each(['[0]', '[65536]', '[https]', '[80-90]', 'true', 'false'])('refuses %s', (ports) => {
    expect(refusalOf(() => specOf([1], `firewall: {public_ports: ${ports}}`))?.message).toContain('public_ports');
  });
});
