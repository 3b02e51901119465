// A program that runs its arguments with etcd, HAProxy, PgBouncer and pgBackRest from Debian 14 first on PATH.
// KORNAK_TEST_PROGRAMS may name a directory with other builds instead.
import { spawnSync } from 'node:child_process';
import { join, resolve } from 'node:path';
import { findProgram } from '../../src/local/process/launch.ts';
import { runChecked } from '../../src/local/process/run.ts';
import { isExecutable } from '../../src/system/executable.ts';
import { cached, downloadScript } from './cache.ts';

const CODENAME = 'forky';
const VERSION_ARGUMENTS = { etcd: '--version', haproxy: '-v', pgbouncer: '--version', pgbackrest: 'version' };

/** Each program is bound to its own release's loader and libraries. A wrapper script would change its name in the process table. */
const UNPACK = `: > status
${downloadScript('etcd-server etcd-client haproxy pgbouncer pgbackrest', '', '$PWD/status')}
for file in archives/*.deb; do dpkg-deb --extract "$file" root; done
mv root/usr/lib/*-linux-gnu result/lib
mkdir result/bin
cp root/usr/bin/{etcd,etcdctl,pgbackrest} root/usr/sbin/{haproxy,pgbouncer} result/bin
for file in result/bin/*; do
  patchelf --set-interpreter "$0/lib/$(basename "$(patchelf --print-interpreter "$file")")" "$file"
  patchelf --force-rpath --set-rpath "$0/lib" "$file"
done`;

async function programsDirectory(): Promise<string> {
  const given = process.env['KORNAK_TEST_PROGRAMS'];
  if (given !== undefined) return resolve(given);
  if (process.getuid?.() !== 0 || findProgram('patchelf') === undefined)
    throw new Error('unpacking the newer programs needs root and patchelf; or set KORNAK_TEST_PROGRAMS to a directory');
  return join(await cached(`${CODENAME}-programs`, UNPACK, { codename: CODENAME }), 'bin');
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
