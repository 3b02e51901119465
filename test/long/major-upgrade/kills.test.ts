// A process is killed in each phase. The cluster must end on one version, with every row, and without an operator.
import { spawn } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { UPGRADE_ERRORS } from '../../../src/errors/features/upgrade.ts';
import { startMembers, startWriter } from '../../support/cluster-fixtures.ts';
import { type TestMember, until } from '../../support/kornak-cluster.ts';
import {
  clusterOn,
  flagsFor,
  lacksVersion,
  partOf,
  startUpgrade,
  upgrade,
  versionOf,
  watchPhases,
} from '../../support/major-upgrade.ts';
import { ctl } from '../../support/restores.ts';

const PHASES = ['preparing', 'stopping', 'running pg_upgrade', 'creating', 'linking', 'committing', 'starting'];
/** A phase is left out if the member's journal is the same as in a neighboring one. */
const AGENT_PHASES = {
  primary: PHASES.filter((phase) => phase !== 'creating'),
  replica: ['stopping', 'linking', 'committing', 'starting'],
};

async function started(version: number) {
  const cluster = await clusterOn(version, { members: ['a', 'b'], dcs: { synchronous_mode: true } });
  const [primary, replica = primary] = await startMembers(cluster);
  await cluster.synchronous();
  await primary.sql('create unlogged table cache as select 1 as n');
  const writer = await startWriter(cluster);
  const settledVersion = async (): Promise<number> => {
    await until(
      'the request has ended',
      async () => (await cluster.storeValue('kornak/restore'))?.includes('"run"') !== true,
      60_000,
    );
    const now = await versionOf(cluster);
    await writer.acknowledges();
    expect(await writer.lost()).toEqual([]);
    expect(await primary.sql('table cache')).toEqual([{ n: 1 }]);
    return now;
  };
  return { cluster, primary, replica, settledVersion };
}

function leftovers({ dir }: TestMember): readonly string[] {
  return readdirSync(dir).filter((name) => /before-|upgrade-|diverged/.test(name));
}

describe.skipIf(lacksVersion(13, 14, 16, 17, 18))('in each phase', { timeout: 900_000 }, () => {
  test.each(['primary', 'replica'] as const)('the agent of the %s is killed', async (role) => {
    let version = 13;
    const { cluster, settledVersion, ...members } = await started(version);
    const { primary } = members;
    for (const phase of AGENT_PHASES[role]) {
      // Debian's 15 can be too recent for the builds of the later versions.
      const next = version === 14 ? 16 : version + 1;
      const reached = await watchPhases(primary);
      await startUpgrade(primary, next);
      await reached(phase);
      await members[role].killAgent();
      members[role].start();
      await until('the agent is back', async () => (await partOf(members[role])) !== undefined);
      const now = await settledVersion();
      if (phase === 'starting') expect(now).toBe(next);
      if (phase === 'stopping') expect(now).toBe(version);
      if (now > version) {
        expect(await upgrade(primary, '--resume')).toMatchObject({ version: now, notes: [] });
        await upgrade(primary, '--finish');
      }
      await expect.poll(() => cluster.members.flatMap(leftovers), { message: phase, timeout: 10_000 }).toEqual([]);
      version = now;
    }
  });

  test('the agent of the primary is killed during the last steps, and nobody asks it', async () => {
    const { primary, settledVersion } = await started(16);
    const reached = await watchPhases(primary);
    await startUpgrade(primary, 17);
    await reached('rebuilding the statistics');
    await primary.killAgent();
    primary.start();
    await until(
      'the steps are complete',
      async () => (await primary.log()).includes('the cluster was upgraded'),
      60_000,
    );
    expect(await settledVersion()).toBe(17);
  });

  test('kornakctl is killed, after an upgrade that was cancelled', async () => {
    const { primary, settledVersion } = await started(16);
    const first = await watchPhases(primary);
    const ended = await startUpgrade(primary, 17);
    const { task } = (await primary.api('/kornak/upgrade/status')).json as { task: { id: string } };
    await first('running pg_upgrade');
    await primary.api(`/kornak/upgrade/tasks/${task.id}`, { method: 'DELETE' });
    expect(await ended()).toMatchObject({ state: 'cancelled' });
    expect(await settledVersion()).toBe(16);
    expect((await primary.ctl('upgrade', '--resume')).stderr).toContain(UPGRADE_ERRORS.nothingTo.code);
    expect(await ctl(primary, 'upgrade', '--rehearse', ...flagsFor(17))).toMatch(/stops for about \d/);

    const reached = await watchPhases(primary);
    for (const phase of PHASES) {
      const flags = phase === PHASES[0] ? ['--force', ...flagsFor(17)] : ['--resume'];
      const child = spawn(process.execPath, ['bin/kornakctl', '-c', primary.file, 'upgrade', ...flags], {
        stdio: 'ignore',
      });
      await reached(phase).finally(() => child.kill('SIGKILL'));
    }
    expect(await upgrade(primary, '--resume')).toMatchObject({ version: 17 });
    expect(await settledVersion()).toBe(17);
  });
});
