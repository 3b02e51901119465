// A table is dropped, and then the first of two repositories is lost, while an application writes.
import { readFile } from 'node:fs/promises';
import { beforeAll, expect, it } from 'vitest';
import { until } from '../../../src/local/wait.ts';
import { addressOf, type Client, type Installation, type SetupLab } from '../../support/setup-lab.ts';
import { archiveNow, asSuperuser, PORTS } from './application.ts';
import { runSection } from './page.ts';

const RESTORE_PAGE = new URL('../../../docs/backup/restore.md', import.meta.url);

export function lostRepositoryCases(installed: () => Installation): void {
  let lab: SetupLab;
  let client: Client;
  const loseFirst = (): Promise<string> => lab.operator.run('until rm -rf /mnt/backups/*; do :; done');

  beforeAll(async () => {
    ({ lab, client } = installed());
    await lab.node(1).run('kornakctl backup create; kornakctl backup create --repo second');
  });

  it("brings back a dropped table with the manual's commands", async () => {
    await client.sql(
      'CREATE TABLE orders (id serial PRIMARY KEY); INSERT INTO orders SELECT FROM generate_series(1, 500)',
    );
    const time = await client.sql('SELECT clock_timestamp() FROM pg_sleep(1)');
    await client.sql('DROP TABLE orders');
    const block = /^## Look before you restore.*?```sh\n(.*?)```/ms.exec(await readFile(RESTORE_PAGE, 'utf8'))?.[1];
    const [inspect = '', ...rest] = block?.replace('10 minutes ago', time).split('\n') ?? [];
    const socketDir = /psql -h (\S+)/.exec(await lab.node(2).run(inspect, 'y\n'))?.[1] ?? '';
    const script = rest
      .join('\n')
      .replace('SOCKET_DIR', socketDir)
      .replace('PRIMARY', addressOf(await lab.leader(1)));
    const password = await lab.operator.run('cat /etc/shop/shop.password');
    await lab.node(2).run(`export PGPASSWORD=$(cat)\n${script}`, password);
    expect(await client.sql('INSERT INTO orders DEFAULT VALUES; SELECT count(*) FROM orders')).toBe('501');
  });

  it('starts the repository over without a failed commit', async () => {
    const primary = await lab.leader(1);
    await loseFirst();
    await asSuperuser(lab, primary, 'SELECT pg_switch_wal()');
    await runSection(lab.room, 'The repository is lost');
    await archiveNow(lab, primary);
    await until('nothing needs attention', () => lab.node(1).run('kornakctl backup status'), 90_000);
    expect(await lab.operator.run('cat failures writer.log')).toBe('');
  });

  it('restores every row from the survivor', async () => {
    await loseFirst();
    await client.acknowledges();
    await lab.operator.run('rm writing; while pgrep -x psql; do sleep 0.2; done');
    await runSection(lab.room, 'If the data is damaged too');
    expect(await client.lost()).toEqual([]);
    for (const port of PORTS) expect(await client.onPort(port).sql('SELECT 1')).toBe('1');
  });
}
