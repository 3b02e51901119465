// The old data directories that a repair, a restore or a recovery has left on this member.
import { lstat, readdir, realpath } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import type { Shape } from '../../../client/endpoint.ts';
import { nameInStateDir } from '../../../postgres/access/data/relocate.ts';
import { deadlineIn } from '../../../system/deadline.ts';
import { diskUsage } from '../../../system/disk-space.ts';
import { PROCESS_CLOCK } from '../../../system/process-clock.ts';
import { linksIn } from '../../copies/places.ts';
import type { LocalMember } from '../../feature.ts';
import { fromDisk } from './from-disk.ts';

export const SET_ASIDE_COPY = z.object({
  path: z.string(),
  since_ms: z.number(),
  /** With its WAL and tablespaces. Null while it is being measured. */
  bytes: z.number().nullable(),
});
type SetAsideCopy = Shape<typeof SET_ASIDE_COPY>;
type Place = Pick<LocalMember, 'dataDir' | 'stateDir'>;

/** The directories of an upgrade are left out, because they share their files with the member's data. */
const SUFFIX = /^\.(failed|before-(restore|recovery)-[\w-]+|[a-z]+-(?<day>\d{4}-\d\d-\d\d)T[\d-]+)$/;
const MEASURE_MS = 600_000;

/** A copy does not change, and counting a million files takes longer than doctor waits. */
const sizes = new Map<string, number>();

/** Undefined if the disk does not answer. */
export async function setAsideCopies(place: Place): Promise<readonly SetAsideCopy[] | undefined> {
  const copies = await fromDisk('set-aside copies', () => findCopies(place));
  if (copies === undefined) return undefined;
  for (const known of sizes.keys()) if (!copies.some(({ path }) => path === known)) sizes.delete(known);
  await fromDisk('set-aside sizes', async () => {
    for (const { path } of copies) if (!sizes.has(path)) await measure(path, place);
  });
  return copies.map((copy) => ({ ...copy, bytes: sizes.get(copy.path) ?? null }));
}

async function findCopies(place: Place): Promise<readonly Omit<SetAsideCopy, 'bytes'>[]> {
  const dataDir = await realpath(place.dataDir).catch(() => place.dataDir);
  const copies = [];
  for (const home of [dataDir, nameInStateDir(place, dataDir)]) {
    const paths = (await readdir(dirname(home)).catch(() => [])).map((name) => join(dirname(home), name));
    for (const path of paths.filter((each) => each.startsWith(home) && SUFFIX.test(each.slice(home.length)))) {
      const stats = await lstat(path);
      const namedMs = Date.parse(SUFFIX.exec(path.slice(home.length))?.groups?.['day'] ?? '');
      if (stats.isDirectory()) copies.push({ path, since_ms: namedMs || stats.ctimeMs });
    }
  }
  return copies;
}

async function measure(path: string, { dataDir }: Place): Promise<void> {
  const deadline = deadlineIn(PROCESS_CLOCK, MEASURE_MS);
  const inUse = new Set((await linksIn(dataDir)).map(({ target }) => target));
  const linked = (await linksIn(path)).map(({ target }) => target).filter((target) => !inUse.has(target));
  let bytes = 0;
  for (const dir of [path, ...linked]) bytes += (await diskUsage(dir, deadline)) ?? Number.NaN;
  if (!Number.isNaN(bytes)) sizes.set(path, bytes);
}
