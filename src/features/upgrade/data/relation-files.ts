// The directories that hold a member's relation files, and the work on them that can be done while clients are served.
import { opendirSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { diskUsage } from '../../../system/disk-space.ts';
import { removeTree } from '../../../system/file-tree.ts';
import { BULK_MS, deadlineFor, type Instance } from '../../copies/instance.ts';
import { versionDirectoryIn } from '../../copies/places.ts';
import { flushFileSystems, outsideDirectories } from './directories.ts';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { deadlineIn } from '../../../system/deadline.ts';
import { type ProgramResult, runProgram } from '../../../system/run-program.ts';
import { ensureDirectory } from '../../../system/write-file.ts';
import type { UpgradingMember } from '../journal.ts';

export interface VersionDirectory {
  readonly dir: string;
  readonly major: number;
}

const WARM_UP_MS = 300_000;
const SAMPLE_FILES = 50_000;
/** They fit on one command line. */
const NAMES_AT_ONCE = 10_000;

/** Relative to the data directory. Of a tablespace, only this version's subdirectory counts. */
export async function databaseDirectories({ dir, major }: VersionDirectory): Promise<readonly string[]> {
  const found = [...(await databasesIn(dir, 'base'))];
  for (const oid of await readdir(join(dir, 'pg_tblspc'))) {
    const version = await versionDirectoryIn(join(dir, 'pg_tblspc', oid), major);
    if (version !== undefined) found.push(...(await databasesIn(dir, `pg_tblspc/${oid}/${version}`)));
  }
  return found;
}

export async function databasesIn(root: string, parent: string): Promise<readonly string[]> {
  return (await readdir(join(root, parent))).filter((name) => /^\d+$/.test(name)).map((name) => `${parent}/${name}`);
}

/** Streams the names in one directory. Clients wait for this, and the promises of `walkTree` would take five times as long. */
export async function* nameBatches(dir: string): AsyncGenerator<readonly string[]> {
  const entries = opendirSync(dir, { bufferSize: 1_024 });
  try {
    const names: string[] = [];
    for (let entry = entries.readSync(); entry !== null; entry = entries.readSync()) {
      if (names.push(entry.name) < NAMES_AT_ONCE) continue;
      yield names.splice(0);
      await nextTurn();
    }
    if (names.length > 0) yield names;
    await nextTurn();
  } finally {
    entries.closeSync();
  }
}

/** Links one batch of files under the same names. */
export function linkBatch(
  { context, member, signal }: UpgradingMember,
  from: string,
  to: string,
  names: readonly string[],
): Promise<ProgramResult> {
  const args = [`--target-directory=${to}`, '--', ...names];
  const deadline = deadlineIn(context.clock, BULK_MS, signal);
  return runProgram({ program: 'ln', args, cwd: from, runAs: member.runAs, deadline });
}

/** Reads the inodes into the kernel's cache and writes out its dirty pages, so that the stop waits for neither. */
export async function warmUp(local: Instance): Promise<void> {
  const dirs = [local.dataDir, ...(await outsideDirectories(local.dataDir)).tablespaces];
  const deadline = deadlineFor(local, WARM_UP_MS);
  for (const dir of dirs) await diskUsage(dir, deadline);
  await flushFileSystems(local, dirs);
}

/** The time to list and link every relation file. It links a sample into `scratch`, which must be beside the data. */
export async function estimateLinkingMs(local: Instance, scratch: string): Promise<number> {
  const { dataDir, binaries, context, member } = local;
  const startedMs = context.clock.bootMs();
  let files = 0;
  let sampled = 0;
  let sampleMs = 0;
  await ensureDirectory(scratch, member.runAs);
  for (const dir of await databaseDirectories({ dir: dataDir, major: binaries.majorVersion }))
    for await (const names of nameBatches(join(dataDir, dir))) {
      local.signal.throwIfAborted();
      files += names.length;
      if (sampled >= SAMPLE_FILES || !dir.startsWith('base/')) continue;
      const to = join(scratch, String(files));
      await ensureDirectory(to, member.runAs);
      const beforeMs = context.clock.bootMs();
      // Only the time matters. It reports a failure for each file that the running server has dropped meanwhile.
      await linkBatch(local, join(dataDir, dir), to, names);
      sampled += names.length;
      sampleMs += context.clock.bootMs() - beforeMs;
    }
  const listingMs = context.clock.bootMs() - startedMs - sampleMs;
  await removeTree(scratch);
  return Math.round(listingMs + (sampleMs * files) / Math.max(1, sampled));
}
