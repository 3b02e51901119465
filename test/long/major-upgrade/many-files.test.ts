import { statSync } from 'node:fs';
import { expect, test } from 'vitest';
import { addEmptySegments, featureHostPeakMb } from '../../../lab/cluster/many-files.ts';
import { startPair } from '../../support/cluster-fixtures.ts';
import { clusterOn, flagsFor, lacksVersion, upgrade, versionOf } from '../../support/major-upgrade.ts';

const FILES = 300_000;

test.skipIf(lacksVersion(16, 17))(
  'many files are linked and removed in bounded memory',
  { timeout: 300_000 },
  async () => {
    const cluster = await clusterOn(16, { members: ['a', 'b'], dcs: { synchronous_mode: true } });
    const { leader, replica } = await startPair(cluster);
    // The replica links the files of these two early, and must drop those links again.
    await leader.sql('create unlogged table cache (n int primary key)');
    await leader.sql('vacuum full pg_class');
    const file = await addEmptySegments(cluster, FILES);
    const { members } = await upgrade(leader, ...flagsFor(17));
    expect(members).toContainEqual({ name: replica.name, action: 'link' });
    expect(await versionOf(cluster)).toBe(17);
    expect(statSync(`${replica.dataDir}/${file}.${FILES}`).nlink).toBe(2);
    await upgrade(leader, '--finish');
    expect(await replica.sql('table segmented')).toEqual([{ n: 1 }]);
    for (const member of cluster.members) expect(featureHostPeakMb(member)).toBeLessThan(200);
  },
);
