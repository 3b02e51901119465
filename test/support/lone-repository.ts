// A pgBackRest repository for a lone server.
import { writeFileSync } from 'node:fs';
import { AS_POSTGRES } from '../../src/local/process/postgres-account.ts';
import { runChecked } from '../../src/local/process/run.ts';
import type { LoneServer } from './lone-server.ts';

/** Makes the server archive into stanza `demo`, and returns a function that runs pgBackRest. Another server's stanza is upgraded. */
export async function archiveInto(server: LoneServer, program = 'pgbackrest', repository = server.repository) {
  const { dir, dataDir } = server;
  const options = `repo1-path=${repository}\nlock-path=${dir}\nlog-level-file=off\nstart-fast=y\nrepo1-bundle=y\ncompress-type=zst\nexpire-auto=n`;
  writeFileSync(
    `${dir}/pgbackrest.conf`,
    `[global]\n${options}\n[demo]\npg1-path=${dataDir}\npg1-socket-path=${dir}\n`,
  );
  const pgbackrest = [program, `--config=${dir}/pgbackrest.conf`, '--stanza=demo'];
  const run = (...args: readonly string[]) => runChecked([...AS_POSTGRES, ...pgbackrest, ...args]);
  await run(repository === server.repository ? 'stanza-create' : 'stanza-upgrade');
  await server.sql(`alter system set archive_command = '${pgbackrest.join(' ')} archive-push %p'`);
  await server.pgCtl('restart');
  return run;
}
