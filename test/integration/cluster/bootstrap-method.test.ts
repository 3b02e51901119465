import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { LONG_LEASE, ownCluster, startMembers } from '../../support/cluster-fixtures.ts';

test('a custom bootstrap method creates the cluster from a copy of another one', async () => {
  const origin = await ownCluster({ members: ['origin'], scope: 'origin', dcs: { kornak: LONG_LEASE } });
  const pg_hba = [
    'local all all scram-sha-256',
    'host all all 127.0.0.1/32 scram-sha-256',
    'host replication replicator 127.0.0.1/32 trust',
  ];
  await origin.member('origin').edit({ postgresql: { pg_hba } });
  const [source] = await startMembers(origin);
  await source.sql('create table copied as select 1 as n');
  const command = join(origin.dir, 'copy.sh');
  const script = `#!/bin/sh
for arg; do case $arg in --datadir=*) target=\${arg#*=};; esac; done
exec pg_basebackup -w -D "$target" -c fast -h 127.0.0.1 -p ${source.port} -U replicator
`;
  await writeFile(command, script, { mode: 0o755 });

  const cluster = await ownCluster({ members: ['a'], dcs: { kornak: LONG_LEASE } });
  await cluster.member('a').edit({ bootstrap: { method: 'copy', copy: { command } } });
  const [leader] = await startMembers(cluster);
  expect(await leader.sql('table copied')).toEqual([{ n: 1 }]);
});
