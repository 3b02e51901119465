// A program that runs its arguments with etcd, HAProxy, PgBouncer and pgBackRest from Debian 14 first on PATH.
// KORNAK_TEST_DEBIAN=13 selects Debian 13's, and KORNAK_TEST_PROGRAMS may name a directory with other builds instead.
import { spawnSync } from 'node:child_process';
import { join, resolve } from 'node:path';
import { findProgram } from '../../src/local/process/launch.ts';
import { runChecked } from '../../src/local/process/run.ts';
import { isExecutable } from '../../src/system/executable.ts';
import { selectedDebian } from '../machines/images.ts';
import { newerPrograms } from './newer-programs.ts';

const VERSION_ARGUMENTS = { etcd: '--version', haproxy: '-v', pgbouncer: '--version', pgbackrest: 'version' };

async function programsDirectory(): Promise<string> {
  const given = process.env['KORNAK_TEST_PROGRAMS'];
  if (given !== undefined) return resolve(given);
  if (process.getuid?.() !== 0 || findProgram('patchelf') === undefined)
    throw new Error('unpacking the newer programs needs root and patchelf; "test:long --debian 12" runs without them');
  return join(await newerPrograms(selectedDebian() === 13 ? 13 : 14), 'bin');
}

const dir = await programsDirectory();
const present = Object.entries(VERSION_ARGUMENTS).filter(([name]) => isExecutable(join(dir, name)));
if (present.length === 0) throw new Error(`${dir} has none of ${Object.keys(VERSION_ARGUMENTS).join(', ')}`);
for (const [name, argument] of present)
  process.stdout.write(`${(await runChecked([join(dir, name), argument])).split('\n')[0]}\n`);

const [program = 'true', ...args] = process.argv.slice(2);
const env = { ...process.env, PATH: `${dir}:${process.env['PATH']}` };
// These reach the entire process group. Wait until the command has cleaned up.
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => undefined);
const { status, error } = spawnSync(program, args, { env, stdio: 'inherit' });
if (error !== undefined) throw error;
process.exitCode = status ?? 1;
