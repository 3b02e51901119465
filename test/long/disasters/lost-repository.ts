// The first of two repositories is lost while an application writes.
import { beforeAll, expect, it } from 'vitest';
import { until } from '../../../src/local/wait.ts';
import type { Client, Installation, SetupLab } from '../../support/setup-lab.ts';
import { archiveNow, asSuperuser, PORTS } from './application.ts';
import { runSection } from './page.ts';

export function lostRepositoryCases(installed: () => Installation): void {
  let lab: SetupLab;
  let client: Client;
  const loseFirst = (): Promise<string> => lab.operator.run('until rm -rf /mnt/backups/*; do :; done');

  beforeAll(async () => {
    ({ lab, client } = installed());
    await lab.node(1).run('kornakctl backup create; kornakctl backup create --repo second');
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
