// A lone server that asks for passwords, with the commands that change who has access.
import { writeFileSync } from 'node:fs';
import type { RunSql } from '../../../src/features/admin/roles/catalog.ts';
import { type AccessChange, planChange, runSteps } from '../../../src/features/admin/roles/change.ts';
import type { Grant } from '../../../src/features/admin/roles/plan-user.ts';
import { createDump } from '../../../src/features/dump/create.ts';
import { checkedRestore, type DumpRestoreRequest } from '../../../src/features/dump/request.ts';
import { restoreDump } from '../../../src/features/dump/restore.ts';
import { scramVerifier } from '../../../src/postgres/access/sql/password-verifier.ts';
import { LoneServer, type OnEnd, TASK, valueAt, withQuery } from '../lone-server.ts';

const RULES = 'local all postgres trust\nlocal all all scram-sha-256\nhost all all 127.0.0.1/32 scram-sha-256\n';

export const INTERRUPTION = 'interrupted by the test';

interface Options {
  readonly dumps?: string;
  readonly parameters?: Readonly<Record<string, string>>;
  readonly onEnd?: OnEnd | undefined;
}

export type LoginServer = Awaited<ReturnType<typeof startLoginServer>>;

/** `dumps` is another server's directory. A user's password is its name, unless one is given. */
export async function startLoginServer(version: number, { dumps = '', parameters = {}, onEnd }: Options = {}) {
  const server = await LoneServer.start(
    version,
    undefined,
    { password_encryption: 'scram-sha-256', ...parameters },
    onEnd,
  );
  writeFileSync(`${server.dataDir}/pg_hba.conf`, `${RULES}local replication postgres trust\n`);
  await server.pgCtl('reload');
  const context = server.dumpContext(dumps || server.dir);
  /** The connection is lost after `left` statements. */
  const sqlFor =
    (budget: { left: number }): RunSql =>
    ({ database = 'postgres' }, work) =>
      withQuery({ ...server.target, database }, async (query) => {
        await query('set search_path = pg_catalog');
        return work((text, values) =>
          !/^(SET|SELECT set_config)/.test(text) && budget.left-- <= 0
            ? Promise.reject(new Error(INTERRUPTION))
            : query(text, values),
        );
      });
  /** With `fraction`, it is interrupted after that part of its statements. */
  const change = async (wish: AccessChange, fraction?: number): Promise<void> => {
    const steps = await planChange(sqlFor({ left: Infinity }), wish, ['postgres']);
    const count = steps.reduce((sum, { statements }) => sum + statements.length + 2, 0);
    await runSteps(sqlFor({ left: fraction === undefined ? Infinity : count * fraction }), steps);
  };
  return {
    server,
    change,
    createUser: (name: string, grant?: Grant, password = name) =>
      change({ kind: 'create-user', name, verifier: scramVerifier(password), grant }),
    dump: async (database: string) => (await createDump(context, [database], TASK)).id,
    restore: (request: DumpRestoreRequest, task = TASK) => restoreDump(context, checkedRestore(request), task),
    as: (user: string, database: string, text = 'select', password = user) =>
      valueAt({ ...server.target, user, password, database }, text),
  };
}
