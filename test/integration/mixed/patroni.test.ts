import { expect, test } from 'vitest';
import { LONG_LEASE, ownCluster, startWriter } from '../../support/cluster-fixtures.ts';
import { until } from '../../support/kornak-cluster.ts';
import { fitForPatroni, patroniCommand, patroniMissing } from '../../support/patroni-member.ts';
import { answers } from '../../support/sync-cluster.ts';

test.skipIf(patroniMissing() !== undefined)(
  'Kornak joins a Patroni cluster, takes over in a switchover and hands back, without losing a row',
  async () => {
    const cluster = await ownCluster({
      members: ['patroni', 'kornak'],
      dcs: { loop_wait: 1, kornak: LONG_LEASE },
      command: (name) => (name === 'patroni' ? patroniCommand : undefined),
    });
    const patroni = cluster.member('patroni');
    const kornak = cluster.member('kornak');
    await fitForPatroni(patroni);
    patroni.start();
    await cluster.primary(60_000);
    kornak.start();
    await cluster.streaming();
    const writer = await startWriter(cluster);
    for (const [leader, candidate] of [
      [patroni, kornak],
      [kornak, patroni],
    ] as const) {
      await answers(candidate, '/replica', 200);
      await until('the leader reports both members as running', async () => {
        const { text } = await leader.api('/cluster');
        return text.match(/"state": "(running|streaming)"/g)?.length === 2;
      });
      const { stdout, stderr } = await cluster.ctl('switchover', '--candidate', candidate.name, '--force');
      expect(stdout + stderr).toContain(`Successfully switched over to "${candidate.name}"`);
      expect(await cluster.streaming()).toBe(candidate);
      await writer.acknowledges();
    }
    await writer.stop();
    expect(await writer.lost()).toEqual([]);
  },
);
