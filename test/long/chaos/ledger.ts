// The result of every round, one JSON line each, in the ignored build/ folder. Totals are kept per state of the sources.
import { execFileSync } from 'node:child_process';
import { appendFileSync, existsSync, mkdirSync, readFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import { dirname, resolve } from 'node:path';
import type { SyncMode } from '../../../lab/cluster/member-config.ts';
import { chainOf, type Witness } from './evidence.ts';
import type { NetFaultKind } from './net/net-schedule.ts';
import type { RoundResult } from './round.ts';
import { slowestLinks } from './slowest-links.ts';

const ROOT = resolve(import.meta.dirname, '../../..');
export const LEDGER = resolve(ROOT, 'build/chaos/ledger.jsonl');
/** The target recovery time for rounds without a clone. */
export const HEALTHY_MS_AIM = 8_000;

interface Entry {
  readonly at: string;
  readonly commit: string;
  /** Hash of the tree `src/`, with `+` where it had changes that were not committed. */
  readonly src: string;
  readonly mode: string;
  readonly seed: number;
  readonly faults: readonly string[];
  readonly acknowledged: number;
  readonly lost: number;
  /** Overlapping acknowledgements of which the survivor lacks a row. */
  readonly overlaps: number;
  readonly heldOverlaps: number;
  readonly outageMs: number;
  readonly wholeMs: number;
  readonly cloned: boolean;
  /** The one-minute load average. Times measured on a busy machine mean little. */
  readonly load?: number;
  /** Members that differ from the primary, plus earlier rounds whose rows have changed. Absent in older entries. */
  readonly unequal?: number;
  /** The longest delays, for a round that recovered too slowly. */
  readonly slowest?: readonly string[];
  /** The round failed before it was checked, so its counts are meaningless. */
  readonly failed?: string;
  /** A `--net` round. The following fields apply only to those. */
  readonly net?: true;
  /** The value of `--only`. It changes which faults a seed produces. */
  readonly only?: NetFaultKind;
  readonly resurrected?: number;
  /** The number of consistency violations in the lists. */
  readonly listFaults?: number;
  readonly bothAcceptMs?: number;
  readonly roleChanges?: number;
  readonly unexplained?: number;
  /** Role changes that no fault justified. */
  readonly needless?: number;
  /** In asynchronous mode: the bytes of WAL lost after a fork, and the allowed maximum. */
  readonly lostBytes?: number;
  readonly allowedLossBytes?: number;
  /** Primaries that began further behind than that. */
  readonly beyond?: number;
}

/** A kind of round. Each kind has its own sequence of seeds. */
export interface RoundsOf {
  readonly mode: SyncMode;
  readonly net: boolean;
  readonly only: NetFaultKind | undefined;
}

export type Findings = Pick<
  Entry,
  | 'unequal'
  | 'slowest'
  | 'resurrected'
  | 'listFaults'
  | 'bothAcceptMs'
  | 'roleChanges'
  | 'unexplained'
  | 'needless'
  | 'lostBytes'
  | 'allowedLossBytes'
  | 'beyond'
>;

export interface SourceState {
  readonly commit: string;
  readonly src: string;
}

export function machineLoad(): number {
  return Math.round((loadavg()[0] ?? 0) * 10) / 10;
}

function git(...args: string[]): string {
  return execFileSync('git', ['-C', ROOT, ...args], { encoding: 'utf8' }).trim();
}

export function sourceState(): SourceState {
  const isDirty = git('status', '--porcelain', '--', 'src') !== '';
  return {
    commit: git('rev-parse', '--short=10', 'HEAD'),
    src: git('rev-parse', '--short=10', 'HEAD:src') + (isDirty ? '+' : ''),
  };
}

function marks({ net, only }: RoundsOf): Pick<Entry, 'net' | 'only'> {
  return { ...(net ? { net } : {}), ...(only === undefined ? {} : { only }) };
}

export function appendResult(state: SourceState, which: RoundsOf, result: RoundResult, findings: Findings): void {
  const entry: Entry = {
    at: new Date().toISOString(),
    ...state,
    mode: which.mode,
    ...marks(which),
    seed: result.seed,
    faults: result.faults,
    acknowledged: result.acknowledged,
    lost: result.lost.length,
    overlaps: result.overlaps.filter(({ isHeld }) => !isHeld).length,
    heldOverlaps: result.overlaps.filter(({ isHeld }) => isHeld).length,
    outageMs: Math.round(result.outageMs),
    wholeMs: Math.round(result.wholeMs),
    cloned: result.hasCloned,
    load: machineLoad(),
    ...findings,
  };
  append(entry);
}

/** Empty for a round that recovered in time. */
export async function lateness(witnesses: readonly Witness[], { wholeMs, healedAt }: RoundResult): Promise<Findings> {
  return wholeMs > HEALTHY_MS_AIM
    ? { slowest: slowestLinks(await chainOf(witnesses, healedAt, Infinity), healedAt) }
    : {};
}

export function appendFailure(state: SourceState, which: RoundsOf, seed: number, failed: string): void {
  const entry: Entry = {
    at: new Date().toISOString(),
    ...state,
    mode: which.mode,
    ...marks(which),
    seed,
    faults: [],
    acknowledged: 0,
    lost: 0,
    overlaps: 0,
    heldOverlaps: 0,
    outageMs: 0,
    wholeMs: 0,
    cloned: false,
    failed: failed.split('\n')[0] ?? failed,
  };
  append(entry);
}

const thisRun: Entry[] = [];

function append(entry: Entry): void {
  thisRun.push(entry);
  mkdirSync(dirname(LEDGER), { recursive: true });
  appendFileSync(LEDGER, `${JSON.stringify(entry)}\n`);
}

export function summaryOfThisRun(): string {
  return summary(thisRun);
}

function entries(): readonly Entry[] {
  if (!existsSync(LEDGER)) return [];
  const lines = readFileSync(LEDGER, 'utf8')
    .split('\n')
    .filter((line) => line !== '');
  return lines.map((line) => JSON.parse(line) as Entry);
}

/** The next seed that this state of the sources has not seen. */
export function nextSeed({ src }: SourceState, { mode, net, only }: RoundsOf): number {
  const seeds = entries()
    .filter((entry) => entry.src === src && entry.mode === mode && (entry.net === true) === net && entry.only === only)
    .map(({ seed }) => seed);
  return Math.max(0, ...seeds) + 1;
}

/** Totals for each state of the sources and mode, oldest first. */
export function totals(): readonly string[] {
  const groups = new Map<string, Entry[]>();
  for (const entry of entries()) {
    const key = `src ${entry.src}, ${entry.net === true ? 'net, ' : ''}${entry.mode}`;
    groups.set(key, [...(groups.get(key) ?? []), entry]);
  }
  return [...groups].map(([key, list]) => `${key}: ${summary(list)}`);
}

function summary(list: readonly Entry[]): string {
  const sum = (of: (entry: Entry) => number): number => list.reduce((total, entry) => total + of(entry), 0);
  const late = list.filter((entry) => !entry.cloned && entry.wholeMs > HEALTHY_MS_AIM);
  return [
    `${list.length} rounds`,
    `${sum((entry) => entry.faults.length)} faults`,
    `${sum((entry) => entry.acknowledged)} acknowledged`,
    `${sum((entry) => entry.lost)} lost`,
    `${sum((entry) => entry.overlaps)} overlaps (${sum((entry) => entry.heldOverlaps)} without loss)`,
    `${late.length} later than ${HEALTHY_MS_AIM / 1000} s (seeds ${late.map((entry) => entry.seed).join(', ') || 'none'})`,
    `${list.filter((entry) => entry.failed !== undefined).length} failed and not counted`,
    `${sum((entry) => entry.unequal ?? 0)} unequal in ${list.filter((entry) => entry.unequal !== undefined).length} checked rounds`,
    ...(list.some((entry) => entry.net === true)
      ? [
          `${sum((entry) => entry.resurrected ?? 0)} resurrected`,
          `${sum((entry) => entry.listFaults ?? 0)} list violations`,
          `${sum((entry) => entry.roleChanges ?? 0)} role changes (${sum((entry) => entry.unexplained ?? 0)} unexplained, ${sum((entry) => entry.needless ?? 0)} unnecessary)`,
          `${list.filter((entry) => (entry.lostBytes ?? 0) > 0).length} rounds with a loss, of ${Math.max(0, ...list.map((entry) => entry.lostBytes ?? 0))} bytes at most, ${sum((entry) => entry.beyond ?? 0)} above the allowed loss`,
        ]
      : []),
  ].join(', ');
}
