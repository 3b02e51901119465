// With huge_pages=on, PostgreSQL does not start unless all of its shared memory fits in huge pages. A scratch server cannot test that,
// because the running server holds the pages, so this compares the need with the kernel's counts.
import { join } from 'node:path';
import { KIB, MIB } from '../../../core/basics/magnitudes.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { sizeText } from '../../../core/model/units.ts';
import type { TrialLine } from '../../../core/config-change/settings-trial.ts';
import { atMost } from '../../../system/deadline.ts';
import { runProgram } from '../../../system/run-program.ts';
import { programIn } from '../../access/base/options.ts';
import { availablePages, defaultPageBytes } from './huge-page-pool.ts';
import { endScratch, makeScratch } from './scratch-cluster.ts';
import { PLAIN_LOG_ARGUMENTS, type TrialPlace, valueIn } from './trial-place.ts';

/** A candidate's settings, written out for the scratch cluster. */
export interface ScratchSettings {
  readonly confPath: string;
  readonly args: readonly string[];
  readonly buffersBytes: number;
}

interface Need {
  readonly pageBytes: number;
  /** Of all shared memory. Undefined if PostgreSQL did not report it. */
  readonly totalBytes: number | undefined;
  readonly buffersBytes: number;
  readonly available: number;
  /** System V shared memory cannot be in huge pages. */
  readonly isSystemV: boolean;
}

type Finding = Omit<TrialLine, 'means'>;

const PAGE_SIZE_SINCE = 14;
const MEMORY_SIZE_SINCE = 15;
const ANSWER_MS = 10_000;

/** Undefined unless `wanted` has huge_pages=on. `former` gives the settings in use. */
export async function checkHugePages(
  place: TrialPlace,
  wanted: ScratchSettings,
  former: () => Promise<ScratchSettings>,
): Promise<TrialLine | undefined> {
  if (!(await requiresThem(place, wanted))) return undefined;
  const means = 'huge pages';
  try {
    const need = await needOf(place, wanted);
    const alone = judge(need, undefined);
    if (alone.outcome !== 'refused') return { means, ...alone };
    const before = await former();
    return { means, ...judge(need, (await requiresThem(place, before)) ? await needOf(place, before) : undefined) };
  } catch (error) {
    return { means, outcome: 'skipped', text: `could not count the huge pages: ${reasonOf(error)}` };
  }
}

/** A change is refused only if it lacks more than the settings in use do, so that a host that has lost its pages can still be configured. */
function judge(need: Need, before: Need | undefined): Finding {
  const lack = lackingBytes(need, need.totalBytes ?? need.buffersBytes);
  if (lack === 0)
    return need.totalBytes === undefined
      ? { outcome: 'skipped', text: 'shared_buffers fits, but the size of the other shared memory is unknown' }
      : { outcome: 'passed', text: `${pagesFor(need, need.totalBytes)} needed, ${need.available} available` };
  return before !== undefined && isNoWorse(need, before)
    ? { outcome: 'skipped', text: `the current settings do not fit either: ${lackText(need)}` }
    : { outcome: 'refused', text: lackText(need) };
}

/** If one total is unknown, only the buffers are compared. */
function isNoWorse(need: Need, before: Need): boolean {
  return need.totalBytes === undefined || before.totalBytes === undefined
    ? lackingBytes(before, before.buffersBytes) >= Math.max(1, lackingBytes(need, need.buffersBytes))
    : lackingBytes(before, before.totalBytes) >= lackingBytes(need, need.totalBytes);
}

function pagesFor({ pageBytes }: Need, bytes: number): number {
  return Math.ceil(bytes / pageBytes);
}

function lackingBytes(need: Need, bytes: number): number {
  return Math.max(0, pagesFor(need, bytes) - (need.isSystemV ? 0 : need.available)) * need.pageBytes;
}

function lackText(need: Need): string {
  const { totalBytes, buffersBytes, pageBytes, available, isSystemV } = need;
  if (isSystemV) return 'huge_pages=on needs shared_memory_type=mmap';
  const count = totalBytes === undefined ? `more than ${pagesFor(need, buffersBytes)}` : pagesFor(need, totalBytes);
  return (
    `huge_pages=on needs ${count} huge pages of ${sizeText(pageBytes)}, and this host has ${available} for PostgreSQL; ` +
    'reserve more (vm.nr_hugepages for the default size), or set huge_pages=try'
  );
}

async function requiresThem(place: TrialPlace, { confPath }: ScratchSettings): Promise<boolean> {
  return (await valueIn(place, confPath, 'huge_pages')) === 'on';
}

async function needOf(place: TrialPlace, settings: ScratchSettings): Promise<Need> {
  const { confPath, buffersBytes } = settings;
  const hasSize = place.binaries.majorVersion >= PAGE_SIZE_SINCE;
  const chosenKB = hasSize ? Number((await valueIn(place, confPath, 'huge_page_size')) ?? 0) : 0;
  // PostgreSQL asks the kernel for the next power of two.
  const pageBytes = chosenKB === 0 ? await defaultPageBytes(place) : KIB * 2 ** Math.ceil(Math.log2(chosenKB));
  const available = await availablePages(place, pageBytes);
  const isSystemV = (await valueIn(place, confPath, 'shared_memory_type')) === 'sysv';
  const totalBytes = (await makeScratch(place)) === undefined ? await sharedBytes(place, settings) : undefined;
  return { pageBytes, totalBytes, buffersBytes, available, isSystemV };
}

/**
 * shared_memory_size_in_huge_pages is not used, because most versions count one page too many if the size is a multiple of the page's.
 * shared_memory_size is rounded up to megabytes, so this returns the least size that it can stand for.
 */
async function sharedBytes(place: TrialPlace, settings: ScratchSettings): Promise<number | undefined> {
  if (place.binaries.majorVersion < MEMORY_SIZE_SINCE) return loggedSharedBytes(place, settings);
  const megabytes = await valueIn(place, settings.confPath, 'shared_memory_size', settings.args);
  return megabytes === undefined ? undefined : (Number(megabytes) - 1) * MIB + 1;
}

/**
 * Older versions report the size only in a debug message of a start. This start fails before it allocates anything, because it asks
 * for System V memory in huge pages. The early minor releases that accept this fail right afterwards, for lack of a pg_hba.conf.
 */
async function loggedSharedBytes(place: TrialPlace, { confPath, args }: ScratchSettings): Promise<number | undefined> {
  const { dir, options, binaries, deadline } = place;
  const failing = ['--huge_pages=on', '--shared_memory_type=sysv', `--hba_file=${join(dir, 'absent')}`];
  const { stderr } = await runProgram({
    program: programIn(binaries.dir, 'postgres', options),
    args: [`--config-file=${confPath}`, ...args, ...failing, ...PLAIN_LOG_ARGUMENTS, '--log_min_messages=debug3'],
    runAs: options.runAs,
    deadline: atMost(deadline, ANSWER_MS),
  });
  await endScratch(place);
  const digits = /invoking IpcMemoryCreate\(size=(\d+)\)/.exec(stderr)?.[1];
  return digits === undefined ? undefined : Number(digits);
}
