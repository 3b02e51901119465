import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { hasSetupEtcd, otherServices } from '../../../src/features/health/facts/other-services.ts';
import { UNITS } from '../../../src/setup/render/layout.ts';

const CLUSTER = { 'pg/15/main/postgresql.conf': "data_directory = '/srv/data'" };
const enabled = (name: string) => ({ [`etc/multi-user.target.wants/${name}.service`]: '' });
const POSTGRES = 'Environment=PGDATA=/srv/data\nExecStart=/usr/bin/postgres -D ${PGDATA}';

it.each<[string, Record<string, string>, readonly string[]]>([
  ['a Debian cluster without start.conf', CLUSTER, ['15/main']],
  ['a Debian cluster that is started manually', { ...CLUSTER, 'pg/15/main/start.conf': '# auto\nmanual' }, []],
  ['a Debian cluster with other data', { 'pg/15/main/postgresql.conf': "data_directory = '/srv/data2'" }, []],
  ['an enabled unit', { ...enabled('pg'), 'lib/pg.service': POSTGRES }, ['pg.service']],
  ['a unit that is not enabled', { 'lib/pg.service': POSTGRES }, []],
  ['a masked unit', { ...enabled('pg'), 'lib/pg.service': POSTGRES, 'etc/pg.service': '' }, []],
  ["the agent's own unit", { ...enabled('own'), 'lib/own.service': POSTGRES }, []],
  [
    'a drop-in with other data',
    { ...enabled('pg'), 'lib/pg.service': POSTGRES, 'etc/pg.service.d/a.conf': 'Environment=PGDATA=/x' },
    [],
  ],
  [
    'an instance',
    { ...enabled('pg@data'), 'lib/pg@.service': 'ExecStart=/bin/pg_ctl start \\\n -D /srv/%i' },
    ['pg@data.service'],
  ],
  [
    'a backup job',
    { ...enabled('dump'), 'lib/dump.service': 'Environment=PGDATA=/srv/data\nExecStart=/bin/backup' },
    [],
  ],
  [
    'a job that runs as postgres',
    { ...enabled('dump'), 'lib/dump.service': 'Environment=PGDATA=/srv/data\nExecStart=/bin/sudo -u postgres backup' },
    [],
  ],
  [
    'Patroni',
    {
      ...enabled('patroni'),
      'lib/patroni.service': 'ExecStart=/usr/bin/patroni ROOT/p.yml',
      'p.yml': 'postgresql:\n  data_dir: /srv/data',
    },
    ['patroni.service'],
  ],
])('judges %s', async (_, files, names) => {
  const root = await mkdtemp(join(tmpdir(), 'kornak-services-'));
  onTestFinished(() => rm(root, { recursive: true }));
  for (const [name, text] of Object.entries(files)) {
    await mkdir(dirname(join(root, name)), { recursive: true });
    await writeFile(join(root, name), text.replace('ROOT', root));
  }
  const places = {
    clusterRoot: join(root, 'pg'),
    unitDirs: [join(root, 'etc'), join(root, 'lib')],
    ownUnit: 'own.service',
  };
  expect((await otherServices('/srv/data', places)).map(({ name }) => name)).toEqual(names);
});

it("tells the etcd unit that setup installs from the distribution's", async () => {
  const dir = await mkdtemp(join(tmpdir(), 'kornak-services-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  const places = { unitDirs: [join(dir, 'missing'), dir] };
  await writeFile(join(dir, 'etcd.service'), '');
  expect(await hasSetupEtcd(places)).toBe(false);
  await writeFile(join(dir, UNITS.etcd), '');
  expect(await hasSetupEtcd(places)).toBe(true);
});
