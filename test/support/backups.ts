// Helpers for tests of physical backups on a real cluster.
import { spawnSync } from 'node:child_process';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import { isAtLeast } from '../../src/core/basics/version-order.ts';
import type { TaskRecord } from '../../src/core/model/task.ts';
import type { BackupListing, BackupResult, BackupStatus, DrillResult } from '../../src/features/repository/status.ts';
import { repositoryOf } from '../../lab/backup/repository.ts';
import { argumentsOf, signalAll } from '../../src/local/process/processes.ts';
import { type TestCluster, type TestMember, until } from './kornak-cluster.ts';
import { NEWEST_PROGRAMS } from '../../lab/debian/newer-programs.ts';

type CommandResult = Partial<
  BackupResult & DrillResult & BackupListing & { readonly code: string; readonly task: TaskRecord }
>;

export function hasPgBackRest(program: string, needed: string): boolean {
  const { status, stdout } = spawnSync(program, ['version'], { encoding: 'utf8' });
  return status === 0 && isAtLeast(stdout.replace('pgBackRest', '').trim(), needed);
}

export const HAS_PGBACKREST = hasPgBackRest('pgbackrest', '2.41');
export const NEWEST_PGBACKREST = process.env['KORNAK_TEST_PGBACKREST'] ?? `${NEWEST_PROGRAMS}/bin/pgbackrest`;
export const HAS_NEWEST_PGBACKREST = hasPgBackRest(NEWEST_PGBACKREST, '2.55');

export async function backupStatus(member: TestMember): Promise<BackupStatus> {
  return (await member.api('/kornak/backup/status')).json as unknown as BackupStatus;
}

/** Waits until the primary has read the repository, and every member could take over. */
export function backupsReady(primary: TestMember): Promise<BackupStatus> {
  return until('backups are ready', async () => {
    const status = await backupStatus(primary);
    if (status.listing !== null && status.members.every(({ problem }) => problem === null)) return status;
    throw new Error(JSON.stringify(status.members));
  });
}

/** Runs `kornakctl backup … --json`, and returns what it printed. */
export async function backupJson(member: TestMember, ...args: readonly string[]): Promise<CommandResult> {
  const { stdout, stderr } = await member.ctl('backup', ...args, '--json');
  if (!stdout.startsWith('{')) throw new Error(`kornakctl backup ${args.join(' ')}: ${stdout}${stderr}`);
  return JSON.parse(stdout) as CommandResult;
}

/** Writes one row into each of `count` WAL segments, and returns their names. */
export async function writeSegments(primary: TestMember, count: number): Promise<readonly string[]> {
  const names: string[] = [];
  await primary.sql('create table if not exists marks (id serial)');
  while (names.length < count) {
    await primary.sql('insert into marks default values');
    names.push(String((await primary.sql('select pg_walfile_name(pg_switch_wal()) as name'))[0]?.['name']));
  }
  return names;
}

/** The paths of the files in the repository whose own path matches. */
export async function repositoryFiles(cluster: TestCluster, pattern: RegExp): Promise<readonly string[]> {
  const entries = await readdir(repositoryOf(cluster), { recursive: true, withFileTypes: true });
  const paths = entries.filter((entry) => entry.isFile()).map((entry) => join(entry.parentPath, entry.name));
  return paths.filter((path) => pattern.test(path)).toSorted();
}

/** Makes archive_command fail on one member. Its feature host is not affected. */
export async function breakArchiving(member: TestMember): Promise<void> {
  const spool = `${member.dataDir}.kornak/features/backup/spool`;
  await until('the spool is replaced by a file', async () => {
    await rm(spool, { recursive: true, force: true });
    await writeFile(spool, '');
    return true;
  });
}

/** Call it before the members start. Backups and restores switch WAL segments often, and small ones are much quicker to archive. */
export async function useSmallSegments(cluster: TestCluster): Promise<void> {
  const initdb = [{ encoding: 'UTF8' }, 'data-checksums', { 'wal-segsize': 1 }];
  for (const member of cluster.members) await member.edit({ bootstrap: { initdb } });
}

export function killFeatureHost(member: TestMember): void {
  const hosts = member
    .processes()
    .jobs.filter(({ pid }) => argumentsOf(pid).some((each) => each.endsWith('features.js')));
  expect(hosts).not.toEqual([]);
  signalAll(hosts, 'SIGKILL');
}

/** A pgBackRest in `dir`, one of whose commands waits or fails while the gate is closed. */
export function gatedPgBackRest(dir: string, command: string, whenClosed: 'waits' | 'fails') {
  const program = `${dir}/pgbackrest`;
  const closed = `${dir}/closed`;
  const reached = `${dir}/reached`;
  const gate = `while [ -f ${closed} ]; do touch ${reached}; ${whenClosed === 'waits' ? 'sleep 0.2' : 'exit 1'}; done`;
  writeFileSync(program, `#!/bin/sh\ncase " $* " in *" ${command} "*) ${gate};; esac\nexec pgbackrest "$@"\n`, {
    mode: 0o755,
  });
  return {
    program,
    isReached: () => existsSync(reached),
    open: () => rmSync(closed),
    close() {
      rmSync(reached, { force: true });
      writeFileSync(closed, '');
    },
  };
}
