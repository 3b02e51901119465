// Kornak's restore_command on a real standby, with a repository that has only another server's history file.
import { existsSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { archivingCommands } from '../../../src/config/features/backup-commands.ts';
import { restoreWalScript } from '../../../src/features/backup/member/scripts.ts';
import { DEBIAN_BIN_DIR } from '../../../src/local/cluster/product.ts';
import { AS_POSTGRES } from '../../../src/local/process/postgres-account.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import { PostgresBench, SETTINGS } from '../../support/postgres-member.ts';

const SOON = { timeout: 20_000 };
const REPOSITORY = 'shift $(($# - 2)); test "$1" = 00000002.history && echo "1 0/1000100 a copy" >"$2"';

test('without its agent, a standby survives a backend crash and a restart, and its promotion skips the number', async () => {
  const bench = new PostgresBench();
  onTestFinished(() => bench.close());
  const a = await bench.primary('a');
  const b = await bench.member('b');
  const dir = bench.directory('backup');
  const { dataDir } = b.options;
  writeFileSync(`${dir}/pgbackrest`, REPOSITORY);
  writeFileSync(`${dir}/foreign-v1.00000002.history`, '');
  writeFileSync(`${dir}/restore-wal`, restoreWalScript({ program: 'pgbackrest', dir, stanza: 'demo' }, dataDir));
  const { restore_command } = archivingCommands(dir);
  const settings = { ...SETTINGS, parameters: { ...SETTINGS.parameters, restore_command } };
  await b.done({ kind: 'clone', from: a.asTarget(undefined), settings });
  await b.done({ kind: 'startStandby', follow: undefined, settings });
  const keepsPlaceholder = () => expect.poll(() => existsSync(`${dataDir}/pg_wal/00000002.history`), SOON).toBe(true);
  const writer = "select pid from pg_stat_activity where backend_type = 'background writer'";

  await keepsPlaceholder();
  const pid = Number((await b.sql(writer))[0]?.['pid']);
  process.kill(pid, 'SIGKILL');
  await expect.poll(() => b.sql(`${writer} and pid <> ${pid}`), SOON).toHaveLength(1);

  await keepsPlaceholder();
  await runChecked([...AS_POSTGRES, `${DEBIAN_BIN_DIR}/pg_ctl`, 'restart', '-D', dataDir, '-l', `${dataDir}.log`]);
  await b.sql('select pg_promote()');
  expect((await b.primaryStatus()).timeline).toBe(3);
});
