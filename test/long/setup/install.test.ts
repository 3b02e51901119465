import { describe, expect, it, onTestFinished } from 'vitest';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import { clusterFile, SetupLab } from '../../support/setup-lab.ts';

describe('kornakctl setup', { timeout: 1_200_000 }, () => {
  it('turns a bare machine into a cluster that takes writes over TLS, and then has nothing to change', async ({
    skip,
  }) => {
    const missing = machinesMissing();
    if (missing !== undefined) skip(missing);
    const lab = await SetupLab.create(1, { bare: ['pg1'] });
    onTestFinished(() => lab.remove());
    const file = clusterFile([1]);

    const client = lab.client(await lab.apply(file));

    expect(client.url).toContain('sslmode=verify-full');
    expect(await client.sql('CREATE TABLE t AS SELECT 1 AS n; SELECT n FROM t')).toBe('1');
    expect(await lab.plan(file)).toMatchObject({ code: 0, stdout: 'Nothing to change.\n' });
  });
});
