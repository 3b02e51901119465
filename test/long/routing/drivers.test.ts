// psql and node-postgres on the installed cluster, with exactly what `kornakctl connect` prints. test/long/drivers has all drivers.
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { type ClientChoice, DriverLab } from '../../../lab/drivers/driver-lab.ts';
import { stalled } from '../../../lab/drivers/writer.ts';
import { installedMissing } from '../../../lab/installed/cluster.ts';
import { NEXT_HOST_SECONDS } from '../../../src/client/connect/target.ts';

const both = (...flags: string[]): ClientChoice[] => [
  { driver: 'psql', flags },
  { driver: 'node-postgres', flags },
];

describe.skipIf(installedMissing())('the printed settings', () => {
  let lab: DriverLab;

  beforeAll(async () => {
    lab = await DriverLab.create();
  });
  afterEach(() => lab.stopClients());
  afterAll(() => lab.remove());

  it('keep a dump away from the clients of the pool', async () => {
    const { cluster } = lab;
    const dump = await cluster.onApp(['pg_dump', '--table=writes', await lab.printed({ driver: 'psql' })]);
    expect(dump.stdout, dump.stderr).toContain('CREATE TABLE public.writes');
    const pooled = await lab.printed({ driver: 'psql', flags: ['--pooled'] });
    expect(await cluster.sql(pooled, 'SELECT count(*) FROM writes')).toBe('0');
  });

  it('outlast their timeouts in a long query on a replica, and in a login during a pause', async () => {
    const seconds = NEXT_HOST_SECONDS + 2;
    const readers = await lab.connect(both('--host-list', '--read-only'));
    const reads = readers.map((client) => client.request(`SELECT pg_is_in_recovery()::int FROM pg_sleep(${seconds})`));
    const commands = await Promise.all(both('--host-list', '--pooled').map((choice) => lab.build(choice)));
    await lab.sendToPools('PAUSE');
    const writers = await Promise.all(commands.map(async (command) => lab.write(await lab.start(command))));
    await sleep(seconds * 1000);
    expect.soft(writers.flatMap(({ acknowledged }) => acknowledged)).toEqual([]);
    await lab.sendToPools('RESUME');
    expect(await stalled(writers)).toEqual([]);
    expect(writers.flatMap(({ errors }) => errors)).toEqual([]);
    expect(await Promise.all(reads)).toEqual(['1', '1']);
  });

  it('write again, and lose no row, after their proxy loses power with the primary', async () => {
    const primary = await lab.cluster.primary();
    const hosts = await lab.concentrateOn(primary);
    const lists = [hosts, [...hosts, '--pooled']].map((flags) => ({ driver: 'psql', flags }) as const);
    const writers = (await lab.connect([...both(), ...lists])).map((client) => lab.write(client));
    expect(await stalled(writers)).toEqual([]);
    await primary.cut();
    expect(await stalled(writers)).toEqual([]);
    expect(await lab.lost(writers)).toEqual([]);
  });
});
