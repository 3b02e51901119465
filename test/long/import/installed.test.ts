// The path that the manual describes, from the operator's machine, which also runs the source.
import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { INDEX_REPOSITORY } from '../../../lab/machines/images.ts';
import { machineAddress, machinesMissing } from '../../../lab/machines/machines.ts';
import { LAB_NODE } from '../../../lab/machines/packages.ts';
import { IMPORT_ERRORS } from '../../../src/errors/features/import.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import { clusterFile, installCluster } from '../../support/setup-lab.ts';

const SOURCE = `localedef -i en_US -f UTF-8 en_US.UTF-8
  echo 'hostssl all all samenet scram-sha-256' >> /etc/postgresql/15/main/pg_hba.conf
  pg_conftool 15 main set listen_addresses '*'
  pg_ctlcluster 15 main start
  cd /; runuser -u postgres -- psql -v ON_ERROR_STOP=1`;
const SHOP = String.raw`create role app login password 'hunter2';
  create database shop owner app template template0 encoding utf8 locale 'en_US.UTF-8';
  \connect shop
  set role app; create extension pg_trgm; create table names (name text primary key); insert into names values ('B'), ('a');`;

test.skipIf(machinesMissing() !== undefined)(
  "imports with a cluster file, once setup has applied the plan's lines",
  async () => {
    const { lab, client } = await installCluster(clusterFile([1], 'databases: {shop: {}}'), 1, { debian: 12 });
    onTestFinished(() => lab.remove());
    const { operator, room } = lab;
    await runChecked([
      'bash',
      '--norc',
      '-ec',
      `cd ${room.sharedDir}/packages; apt-get -qq download locales-all; ${INDEX_REPOSITORY}`,
    ]);
    await lab.node(1).run('apt-get -qq update');
    await operator.run(SOURCE, SHOP);
    const command = (login: string): string =>
      `kornakctl -c cluster.yml import --from postgres://${login}@${machineAddress('ops')}/shop?sslmode=require`;

    const refused = await operator.try(`${command('app:hunter2')} --dry-run`);
    expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining(IMPORT_ERRORS.localeMissing.code) });
    const lines = /^databases:(\n .*)+/m.exec(refused.stdout)?.[0];
    await lab.apply(clusterFile([1], `${lines}\n  other: {owner: shop, locale: ru_RU.UTF-8}\n`));
    await operator.run(`PGPASSWORD=hunter2 ${command('app')} --dry-run`);
    expect(
      await client.sql(
        "select to_regclass('names') is null; select datcollate from pg_database where datname = 'other'",
      ),
    ).toBe('t\nru_RU.UTF-8');

    await operator.run('cat > type.mjs', readFileSync(`${import.meta.dirname}/../../support/type-answers.mjs`, 'utf8'));
    const output = await operator.run(
      `SHELL=/bin/bash TERM=dumb ${LAB_NODE} type.mjs '${command('app')}'`,
      'hunter2\ny\n',
    );
    expect(output).toContain('Connect with');
    expect(await client.sql('alter table names add note text; select name from names order by 1')).toBe('a\nB');
    expect(output + (await room.logs(1_000))).not.toContain('hunter2');
  },
);
