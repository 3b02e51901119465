// The agent's own decoding of pg_control must agree with pg_controldata on every version.
import { execFileSync } from 'node:child_process';
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { controlDataFromText } from '../../../src/postgres/access/formats/control-data.ts';
import { decodeControlFile } from '../../../src/postgres/access/formats/control-file.ts';
import { binDirOf } from '../../support/postgres-versions.ts';

const SETTINGS = `listen_addresses = ''
fsync = off
max_connections = 31
max_worker_processes = 5
max_wal_senders = 7
max_prepared_transactions = 3
max_locks_per_transaction = 70
`;

test.for([12, 13, 14, 15, 16, 17, 18, 19])('pg_control of PostgreSQL %d', (version, { skip, onTestFinished }) => {
  const binDir = binDirOf(version);
  skip(binDir === undefined, 'it is not installed');
  const dir = mkdtempSync(join(tmpdir(), 'kornak-control-'));
  chmodSync(dir, 0o777);
  const data = join(dir, 'data');
  const run = (program: string, ...args: string[]): string => {
    const command = [`${binDir}/${program}`, '-D', data, ...args];
    const [file = '', ...rest] = process.getuid?.() === 0 ? ['runuser', '-u', 'postgres', '--', ...command] : command;
    return execFileSync(file, rest, { cwd: dir, encoding: 'utf8', env: { ...process.env, LC_ALL: 'C' } });
  };
  let isRunning = false;
  const start = (hints: string): void => {
    run('pg_ctl', 'start', '-l', join(dir, 'log'), '-o', `-k ${dir} -c wal_log_hints=${hints}`);
    isRunning = true;
  };
  const stop = (): void => {
    if (isRunning) run('pg_ctl', 'stop');
    isRunning = false;
  };
  onTestFinished(() => {
    stop();
    rmSync(dir, { recursive: true });
  });
  const bytes = (): Buffer => readFileSync(join(data, 'global/pg_control'));
  const expectSame = (control: object): void => {
    expect(decodeControlFile(bytes())).toEqual(controlDataFromText(run('pg_controldata')));
    expect(decodeControlFile(bytes())?.control).toMatchObject(control);
  };

  run('initdb', '--no-sync', '--auth=trust', '--data-checksums');
  writeFileSync(join(data, 'postgresql.auto.conf'), SETTINGS);
  expectSame({ state: 'shut down', rewindable: true });
  run('pg_checksums', '--disable', '--no-sync');
  start('off');
  expectSame({ state: 'in production', rewindable: false });
  stop();
  writeFileSync(join(data, 'standby.signal'), '');
  start('on');
  expectSame({ state: 'in archive recovery', minRecoveryEndTimeline: 1 });
  run('pg_ctl', 'promote');
  stop();
  expectSame({ state: 'shut down', checkpointTimeline: 2, rewindable: true });

  const damaged = bytes();
  damaged.writeUInt8(damaged.readUInt8(33) ^ 1, 33);
  expect(decodeControlFile(damaged)).toBeUndefined();
  expect(decodeControlFile(bytes().subarray(0, 100))).toBeUndefined();
});
