// Reads from the kernel how many huge pages a restart of this member's server would find.
import { join } from 'node:path';
import { KIB } from '../../../core/basics/magnitudes.ts';
import { atMost, within } from '../../../system/deadline.ts';
import { exists, readIfPresent } from '../../../system/write-file.ts';
import { postmasterAtWork, realPath } from '../../access/processes/find-postmaster.ts';
import type { TrialPlace } from './trial-place.ts';

const POOLS = 'sys/kernel/mm/hugepages';
const READ_MS = 5_000;

/** The size that PostgreSQL uses without huge_page_size. Rejects if it is unknown. */
export async function defaultPageBytes(place: TrialPlace): Promise<number> {
  return KIB * numberIn(await readKernelFile(place, 'proc/meminfo'), /^Hugepagesize: +(\d+) kB$/m, '/proc/meminfo');
}

/** Includes the running server's pages, because it releases them when it stops. Rejects if the count is unknown. */
export async function availablePages(place: TrialPlace, pageBytes: number): Promise<number> {
  const pool = `${POOLS}/hugepages-${pageBytes / KIB}kB`;
  if (!(await exists(pathOf(place, POOLS)))) throw new Error(`there is no directory /${POOLS}`);
  // The kernel lists every size that it supports.
  if (!(await exists(pathOf(place, pool)))) return 0;
  const count = async (name: string): Promise<number> => {
    const path = `${pool}/${name}_hugepages`;
    return numberIn(await readKernelFile(place, path), /^(\d+)$/m, `/${path}`);
  };
  const findServer = (): number | undefined => postmasterAtWork(realPath(place.options.dataDir))?.pid;
  const earlierPid = findServer();
  // A page that has been promised to a process counts as free until its first use.
  const unused = (await count('free')) - (await count('resv'));
  const addable = Math.max(0, (await count('nr_overcommit')) - (await count('surplus')));
  // The server may have started or stopped while the counts were read.
  const pid = earlierPid ?? findServer();
  const held = pid === undefined || unused === (await count('nr')) ? 0 : await heldPages(place, pid, pageBytes);
  return unused + addable + held;
}

/** Adds up whole mappings, because the kernel's other figures leave out the pages that this process has not touched. */
async function heldPages(place: TrialPlace, pid: number, pageBytes: number): Promise<number> {
  const text = await readKernelFile(place, `proc/${pid}/smaps`);
  const mappings = [...text.matchAll(/^Size: +(\d+) kB$[^]*?^KernelPageSize: +(\d+) kB$/gm)];
  if (mappings.length === 0) throw new Error('the server has just stopped');
  return mappings
    .filter(([, , pageKB]) => Number(pageKB) * KIB === pageBytes)
    .reduce((pages, [, sizeKB]) => pages + (Number(sizeKB) * KIB) / pageBytes, 0);
}

function pathOf({ kernelRoot = '/' }: TrialPlace, path: string): string {
  return join(kernelRoot, path);
}

async function readKernelFile(place: TrialPlace, path: string): Promise<string> {
  const text = await within(readIfPresent(pathOf(place, path)), atMost(place.deadline, READ_MS));
  if (text === undefined) throw new Error(`could not read /${path}`);
  return text;
}

function numberIn(text: string, pattern: RegExp, path: string): number {
  const digits = pattern.exec(text)?.[1];
  if (digits === undefined) throw new Error(`${path} does not report them`);
  return Number(digits);
}
