// Real applications on one installed cluster, each with only what `kornakctl connect` prints. They share its faults.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { selectedApplications } from '../../../lab/applications/all.ts';
import type { Server } from '../../../lab/applications/application.ts';
import { installApplications } from '../../../lab/applications/install.ts';
import { deployOnCluster } from '../../../lab/applications/on-cluster.ts';
import { VENDURE } from '../../../lab/applications/vendure.ts';
import { DriverLab } from '../../../lab/drivers/driver-lab.ts';
import { MISSING, testApplications } from './stages.ts';

/** All others use a local proxy. */
const ON_VIRTUAL_IP: Server = { ...VENDURE, name: 'vendure_on_virtual_ip', modes: ['session'] };

describe.skipIf(MISSING)('real applications on an installed cluster', { timeout: 480_000 }, () => {
  let lab: DriverLab;
  let localProxy: readonly string[];

  beforeAll(async () => {
    await installApplications();
    lab = await DriverLab.create();
    const primary = await lab.cluster.healthy();
    await lab.routeThrough(primary);
    localProxy = await lab.startLocalProxy(primary);
  });
  afterAll(() => lab.remove());

  const { survive } = testApplications([...selectedApplications(), ON_VIRTUAL_IP], {
    deploy: (application) => deployOnCluster(lab, application, application === ON_VIRTUAL_IP ? [] : localProxy),
    sql: async (query, database) => (await lab.cluster.primary()).sql(query, database),
  });

  it('keeps them working when the machine with the primary and their proxy loses power', async () => {
    const primary = await lab.cluster.primary();
    await lab.routeThrough(primary);
    await survive(() => primary.cut());
    await primary.boot();
  });

  it('keeps them working through a switchover, without an error on the pooled port', async () => {
    const primary = await lab.cluster.healthy();
    expect(await survive(() => primary.run('kornakctl --strict-exit switchover --force'))).toEqual([]);
    expect((await lab.cluster.primary()).name).not.toBe(primary.name);
  });
});
