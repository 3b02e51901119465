import { readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { unknown } from '../../../src/core/model/seen.ts';
import { findBinaries } from '../../../src/postgres/access/programs/binaries.ts';
import { deadlineIn } from '../../../src/system/deadline.ts';
import { LocalServer } from '../../../src/postgres/local-server.ts';
import { isAlive } from '../../../src/system/process-table.ts';
import { PostgresBench, type PostgresMember } from '../../support/postgres-member.ts';
import { eventually, realClock } from '../../support/real-clock.ts';

const bench = new PostgresBench();
let a: PostgresMember;

beforeAll(async () => {
  a = await bench.primary('a');
});
afterAll(() => bench.close());

/** A copy of PostgreSQL's program directory in which pg_controldata reads its file, and then waits until `gate` exists. */
async function gatedPrograms(gate: string): Promise<string> {
  const found = await findBinaries({}, deadlineIn(realClock, 5_000));
  if (found.kind === 'missing') throw new Error(found.why);
  const from = found.binaries.dir;
  const dir = bench.directory('programs');
  for (const name of readdirSync(from).filter((each) => each !== 'pg_controldata'))
    symlinkSync(join(from, name), join(dir, name));
  const script = `#!/bin/sh\n'${from}/pg_controldata' "$@"\nwhile [ ! -e '${gate}' ]; do sleep 0.02; done\n`;
  writeFileSync(join(dir, 'pg_controldata'), script, { mode: 0o755 });
  return dir;
}

test('a server that exits during an observation is reported as it was at its exit', async () => {
  const { postmaster } = await a.observe();
  if (postmaster === undefined) throw new Error('PostgreSQL does not run');
  a.server.close();
  const gate = join(bench.directory('gate'), 'open');
  const server = new LocalServer({ ...a.options, binDir: await gatedPrograms(gate) });
  try {
    const looking = server.observe(20_000);
    const answered = `SELECT count(*)::int AS answered FROM pg_stat_activity
      WHERE application_name = 'Kornak heartbeat' AND state = 'idle' AND now() - state_change > '0.3 s'`;
    await eventually('it has answered', async () => (await a.sql(answered))[0]?.['answered'] === 1);
    await a.sql('CHECKPOINT');
    const [last] = await a.sql(`SELECT (checkpoint_lsn - '0/0')::text AS lsn FROM pg_control_checkpoint()`);
    process.kill(postmaster.pid, 'SIGKILL');
    await eventually('it is gone', () => !isAlive(postmaster));
    writeFileSync(gate, '');
    const look = await looking;
    expect(look.data).toMatchObject({ kind: 'cluster', control: { checkpointLsn: BigInt(String(last?.['lsn'])) } });
    expect(look.postmaster).toBeUndefined();
    expect(look.sql).toEqual(unknown('PostgreSQL is not running'));
  } finally {
    server.close();
  }
});
