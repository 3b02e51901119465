// Runs the contract on real servers, which listen only on sockets in a temporary directory.
import { execFileSync } from 'node:child_process';
import { appendFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll } from 'vitest';
import { findBinaries } from '../../../src/postgres/access/programs/binaries.ts';
import { deadlineIn } from '../../../src/system/deadline.ts';
import { PostgresBench } from '../../support/postgres-member.ts';
import { eventually, realClock, sleep } from '../../support/real-clock.ts';
import { postgresContract } from './contract.ts';
import { type PostgresHarness, SEGMENT_BYTES } from './harness.ts';
import { type Place, RealServer } from './real-server.ts';

const SETTLE_MS = 500;
const BURST = 100;
/** Background writes would move the positions that the sequences depend on. */
const CONFIGURATION = `
listen_addresses = ''
fsync = off
shared_buffers = 8MB
autovacuum = off
bgwriter_lru_maxpages = 0
wal_keep_size = 64MB
wal_retrieve_retry_interval = 100ms
wal_receiver_status_interval = 1s
include 'contract.conf'
include 'mistake.conf'
`;

/** Asks in bursts, because some states last for less than a millisecond. */
function until(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
  return eventually(what, async () => {
    for (let tries = 0; tries < BURST; tries += 1) if (await condition()) return true;
    return false;
  });
}

/** Without a directory, it uses the programs that an agent would find. */
export function realPostgresContract(part: 'short' | 'all', wantedBinDir?: string): void {
  let binDir: string;
  let bench: PostgresBench;
  let template: string;
  let count = 0;
  const account = (): Place['account'] => (bench.account ? { uid: bench.account.uid, gid: bench.account.gid } : {});
  const run = (program: string, args: readonly string[], input = ''): void =>
    void execFileSync(program, args, { ...account(), cwd: bench.dir, input, stdio: 'pipe' });

  beforeAll(async () => {
    const found = await findBinaries({ binDir: wantedBinDir }, deadlineIn(realClock, 20_000));
    if (found.kind === 'missing') throw new Error(found.why);
    binDir = found.binaries.dir;
    bench = new PostgresBench();
    template = join(bench.directory('template'), 'data');
    const segments = `--wal-segsize=${SEGMENT_BYTES / 2 ** 20}`;
    run(join(binDir, 'initdb'), ['--no-sync', '--no-locale', '--auth=trust', '-U', 'postgres', segments, template]);
    const statements = 'CREATE TABLE commits (id int)\nSELECT pg_switch_wal()\n';
    run(join(binDir, 'postgres'), ['--single', '-F', '-D', template, 'postgres'], statements);
    appendFileSync(join(template, 'postgresql.conf'), CONFIGURATION);
  });
  afterAll(() => bench.close());

  postgresContract(part, (): PostgresHarness => {
    count += 1;
    const place: Place = { binDir, root: bench.directory(String(count)), account: account(), commits: [] };
    const servers: RealServer[] = [];
    return {
      server(name) {
        run('cp', ['-a', template, join(place.root, name)]);
        const server = new RealServer(name, place);
        servers.push(server);
        return server;
      },
      until,
      settle: () => sleep(SETTLE_MS),
      async dispose() {
        await Promise.all(servers.map((server) => server.crash()));
        rmSync(place.root, { recursive: true });
      },
    };
  });
}
