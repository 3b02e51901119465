// What every application goes through, on any server.
import { randomUUID } from 'node:crypto';
import { afterAll, expect, it } from 'vitest';
import type { Application, Mode, Server } from '../../../lab/applications/application.ts';
import type { Deployment } from '../../../lab/applications/deployment.ts';
import { applicationsMissing } from '../../../lab/applications/install.ts';
import type { Service } from '../../../lab/applications/service.ts';
import { DriverWriter, stalled } from '../../../lab/drivers/writer.ts';
import { installedMissing } from '../../../lab/installed/cluster.ts';
import { missingRows } from '../../../src/local/writer/missing-rows.ts';

export const MISSING = installedMissing() ?? applicationsMissing();

const FIRST_DAY_MS = 900_000;
/** The applications share two cores with their database. */
const PAUSE_MS = 700;
/** Further time for an application that has been restarted. */
const RESTARTED_MS = 120_000;

export interface Database {
  deploy(application: Application): Promise<Deployment>;
  sql(query: string, database: string): Promise<string>;
}

interface Running {
  readonly server: Server;
  readonly mode: Mode;
  readonly service: Service;
}

/** Defines the tests up to the point at which all servers are in use. A fault is then given to `survive`. */
export function testApplications(applications: readonly (Application | Server)[], database: Database) {
  const running: Running[] = [];
  let used: (Running & { writer: DriverWriter })[] = [];

  const storedIds = async ({ storedIds: query, name }: Server) => (await database.sql(query, name)).split('\n');
  const restarts = () => used.reduce((sum, { service }) => sum + service.restarts, 0);

  async function expectWrites(): Promise<void> {
    const writers = used.map(({ writer }) => writer);
    const before = restarts();
    const stuck = await stalled(writers);
    expect.soft(stuck.length > 0 && restarts() > before ? await stalled(writers, RESTARTED_MS) : stuck).toEqual([]);
  }

  it.for(applications.map((each) => [each.name, each] as const))(
    '%s installs, migrates twice and works',
    { timeout: FIRST_DAY_MS },
    async ([name, application]) => {
      const deployment = await database.deploy(application);
      console.log(name, await application.install(deployment));
      await application.migrate(deployment);
      await application.migrate(deployment);
      await application.use?.(deployment);
      if (!('start' in application)) return;
      for (const mode of application.modes) {
        const service = await application.start(deployment, mode);
        running.push({ server: application, mode, service });
        const id = await service.request(randomUUID());
        expect(await storedIds(application)).toContain(id);
      }
    },
  );

  it('serves them all at once without an error', async () => {
    used = running.map((each) => ({ ...each, writer: new DriverWriter(each.service, (id) => id, PAUSE_MS) }));
    await expectWrites();
    await expectWrites();
    expect(used.flatMap(({ writer }) => writer.errors)).toEqual([]);
    for (const { server, service } of used) if (server.needsSupervisor === true) void service.supervise();
  });

  afterAll(() => {
    for (const { writer, service } of used) {
      writer.stop();
      service.stop();
    }
  });

  /**
   * Each server must work again, and have all that it acknowledged, also before a restart. Only one that needs a supervisor may exit.
   * Returns the pooled port's errors.
   */
  async function survive(fault: () => Promise<unknown>): Promise<string[]> {
    await expectWrites();
    const sinceMs = performance.now();
    await fault();
    await expectWrites();
    const report = [];
    for (const { server, service, writer } of used) {
      const acknowledged = writer.acknowledged.map(({ id }) => id);
      expect.soft(missingRows(acknowledged, await storedIds(server)), service.name).toEqual([]);
      expect.soft(service.isRunning, `${service.name}: ${service.log}`).toBe(true);
      const gapMs = Math.round(writer.longestGapMs(sinceMs));
      const errors = writer.errorsSince(sinceMs).length;
      report.push(
        `${service.name}: ${acknowledged.length} acknowledged, ${errors} failed, longest gap ${gapMs} ms, ${service.restarts} restarts so far`,
      );
    }
    console.log(report.join('\n'));
    return used.flatMap(({ mode, writer }) => (mode === 'pooled' ? writer.errorsSince(sinceMs) : []));
  }

  return { survive };
}
