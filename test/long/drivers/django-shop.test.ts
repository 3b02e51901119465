// The shop in lab/drivers/shop, connected as the guide says.
import { appendFile, cp } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { DriverClient } from '../../../lab/drivers/client.ts';
import { DriverLab } from '../../../lab/drivers/driver-lab.ts';
import { driversMissing } from '../../../lab/drivers/install.ts';
import { python } from '../../../lab/drivers/programs.ts';
import { type DriverWriter, stalled } from '../../../lab/drivers/writer.ts';
import { installedMissing } from '../../../lab/installed/cluster.ts';
import { PACKAGE_ROOT } from '../../../src/local/paths.ts';

const FLAGS = { session: ['--host-list'], pooled: ['--host-list', '--pooled'] } as const;
type Mode = keyof typeof FLAGS;
const MODES = ['session', 'pooled'] as const;

describe.skipIf(installedMissing() ?? driversMissing())('a Django shop', () => {
  let lab: DriverLab;
  let interpreter: string;
  const buyers: DriverWriter[] = [];

  const dirOf = (mode: Mode): string => join(lab.cluster.dir, mode);
  const envOf = (mode: Mode) => ({
    PYTHONPATH: dirOf(mode),
    DJANGO_SETTINGS_MODULE: 'settings',
    PGPASSWORD: lab.cluster.password,
  });
  const manage = (...args: string[]) =>
    lab.cluster.onApp([interpreter, '-m', 'django', ...args, '--no-input'], { env: envOf('session') });

  function worker(mode: Mode): Promise<DriverClient> {
    const command = [...lab.cluster.app.launchPrefix, interpreter, '-u', 'worker.py'];
    return lab.start({ name: mode, command, dir: dirOf(mode), env: envOf(mode) });
  }

  beforeAll(async () => {
    interpreter = await python();
    lab = await DriverLab.create();
    for (const mode of MODES) {
      await cp(join(PACKAGE_ROOT, 'lab/drivers/shop'), dirOf(mode), { recursive: true });
      await appendFile(join(dirOf(mode), 'settings.py'), await lab.printed({ driver: 'django', flags: FLAGS[mode] }));
    }
  });
  afterAll(() => lab.remove());

  it('runs its migrations', async () => {
    const { code, stdout, stderr } = await manage('migrate');
    expect(code, stderr).toBe(0);
    expect(stdout).toContain('shop.0001_initial... OK');
  });

  it('runs its tests in a database that it creates and drops', async () => {
    const primary = await lab.cluster.primary();
    await primary.sql('ALTER ROLE shop CREATEDB');
    const { code, stderr } = await manage('test', 'shop');
    expect(code, stderr).toBe(0);
    expect(stderr).toContain('Ran 1 test');
    expect(await primary.sql("SELECT count(*) FROM pg_database WHERE datname = 'test_shop'")).toBe('0');
  });

  it.each(MODES)('iterates over its products while others buy: %s', async (mode) => {
    for (let count = 0; count < 4; count += 1) buyers.push(lab.write(await worker(mode), (id) => id));
    expect(await stalled(buyers)).toEqual([]);
    const exporters = [await worker(mode), await worker(mode)];
    for (let round = 0; round < 10; round += 1)
      expect(await Promise.all(exporters.map((client) => client.request('export')))).toEqual(['1000', '1000']);
    expect(buyers.flatMap(({ errors }) => errors)).toEqual([]);
  });

  it('sells through a switchover, without an error on the pooled port', async () => {
    await (await lab.cluster.healthy()).run('kornakctl --strict-exit switchover --force');
    expect(await stalled(buyers)).toEqual([]);
    expect(buyers.flatMap(({ name, errors }) => (name === 'pooled' ? errors : []))).toEqual([]);
  });

  it('keeps every order when its first host loses power with the primary', async () => {
    const first = lab.cluster.at('pg1');
    await lab.cluster.lead(first);
    expect(await stalled(buyers)).toEqual([]);
    await first.cut();
    expect(await stalled(buyers)).toEqual([]);
    expect(await lab.lost(buyers, 'shop_order')).toEqual([]);
    const isConsistent = 'SELECT sum(sold) = (SELECT count(*) FROM shop_order) FROM shop_product';
    expect(await (await lab.cluster.primary()).sql(isConsistent)).toBe('t');
  });
});
