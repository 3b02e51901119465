// Finds synchronous standbys that make commits wait while another standby keeps up (docs/adr/0041). Standbys are only compared with
// each other, so load that slows all of them changes nothing.
import { changed } from '../basics/changed.ts';
import type { Lsn } from '../model/lsn.ts';
import type { Laggard, LagWatch, StandbyLag } from '../model/memory/sync.ts';

/** A standby keeps up if it confirms WAL within this time. It is just below the interval of the leader's cycles. */
const KEEP_UP_MS = 900;
/** How long a standby that does not keep up may confirm nothing before it is replaced. */
const STALLED_MS = 1_500;
/** A standby is late in a speed check if it needs longer than this. It is just below the interval of quick cycles. */
const LATE_MS = 90;
/** How long a late standby may confirm nothing while its agent does not answer. It is just below four quick cycles. */
const SILENT_MS = 390;
/** A slow standby was late in this many checks of a window, in which its replacement was never late. */
const SLOW_CHECKS = 10;
const SLOW_WINDOW_MS = 20_000;
/** How long a replaced standby must keep up before it is chosen as usual again. */
const RECOVERY_MS = 30_000;
/** From the second replacement within this time, each one doubles the waits above, up to `PATIENCE_MAX` times. */
const RECENT_MS = 600_000;
const PATIENCE_MAX = 8;

export interface LagInput {
  readonly nowMs: number;
  readonly flushLsn: Lsn;
  /** The eligible standbys that stream, with the position that commits wait for. */
  readonly standbys: readonly { readonly name: string; readonly lsn: Lsn; readonly isListed: boolean }[];
  /** How many of the standbys that `synchronous_standby_names` lists must confirm a commit. */
  readonly count: number;
  /** `kornak.replace_slow_standby`. */
  readonly replacesSlow: boolean;
  /** When a member's agent last answered a probe. */
  readonly answeredMs: (name: string) => number;
  /** The standbys that commits would wait for with these laggards, according to tags and sites. */
  readonly chosenWith: (laggards: LagWatch['laggards']) => readonly string[];
}

function patienceOf({ replacedMs }: LagWatch, nowMs: number): number {
  const recent = replacedMs.filter((atMs) => nowMs - atMs < RECENT_MS).length;
  return Math.min(PATIENCE_MAX, 2 ** Math.max(0, recent - 1));
}

/** If commits wait because of the standbys that are behind: the listed ones among them, and the spare ones that are not. */
function compare(
  { standbys, count }: LagInput,
  isBehind: (name: string) => boolean,
): { readonly blocking: readonly string[]; readonly spare: readonly string[] } {
  const listed = standbys.filter(({ isListed }) => isListed).map(({ name }) => name);
  const spare = standbys.filter(({ name, isListed }) => !isListed && !isBehind(name)).map(({ name }) => name);
  const behind = listed.filter((name) => isBehind(name));
  return { blocking: spare.length > 0 && listed.length - behind.length < count ? behind : [], spare };
}

function isLagging(lags: LagWatch['lags'], name: string, nowMs: number): boolean {
  return nowMs - (lags.get(name)?.dueSinceMs ?? nowMs) >= KEEP_UP_MS;
}

function noteLags(before: LagWatch['lags'], input: LagInput): LagWatch['lags'] {
  const { nowMs, flushLsn, standbys } = input;
  const lags = new Map<string, StandbyLag>();
  for (const { name, lsn } of standbys) {
    const last = before.get(name);
    if (last !== undefined && lsn < last.dueLsn) lags.set(name, { ...last, lsn, blocksSinceMs: undefined });
    else if (lsn < flushLsn) lags.set(name, { lsn, dueLsn: flushLsn, dueSinceMs: nowMs, blocksSinceMs: undefined });
  }
  for (const name of compare(input, (each) => isLagging(lags, each, nowMs)).blocking) {
    const last = before.get(name);
    const lag = lags.get(name);
    if (lag !== undefined && last?.lsn === lag.lsn)
      lags.set(name, { ...lag, blocksSinceMs: last.blocksSinceMs ?? nowMs });
  }
  return lags.size === 0 && before.size === 0 ? before : lags;
}

/** About once a second while WAL is outstanding, takes the primary's position, and soon afterwards records who lacks it. */
function checkSpeed(watch: LagWatch, input: LagInput): LagWatch {
  const { nowMs, flushLsn, standbys } = input;
  const { check } = watch;
  if (check?.isOpen !== true) {
    const isWanted = input.replacesSlow && watch.lags.size > 0 && standbys.some(({ isListed }) => !isListed);
    const isDue = nowMs - (check?.atMs ?? -Infinity) >= KEEP_UP_MS;
    return isWanted && isDue ? { ...watch, check: { lsn: flushLsn, atMs: nowMs, isOpen: true } } : watch;
  }
  if (nowMs - check.atMs < LATE_MS) return watch;
  const patience = patienceOf(watch, nowMs);
  const lateNow = standbys.filter(({ lsn }) => lsn < check.lsn).map(({ name }) => name);
  const late = [
    ...watch.late.filter(({ atMs }) => nowMs - atMs < patience * SLOW_WINDOW_MS),
    ...lateNow.map((name) => ({ name, atMs: nowMs })),
  ];
  const timesLate = (name: string): number => late.filter((each) => each.name === name).length;
  const { blocking, spare } = compare(input, (name) => lateNow.includes(name));
  return replace({ ...watch, late, check: { ...check, isOpen: false } }, input, {
    cause: 'slow',
    names: blocking.filter((name) => timesLate(name) >= patience * SLOW_CHECKS),
    spare: spare.filter((name) => timesLate(name) === 0),
  });
}

/**
 * A standby whose machine has failed confirms nothing, and its agent does not answer. An equally preferred standby then takes over
 * long before the stall limit. As with a slow standby, /sync is never empty meanwhile, so a wrong judgment costs little.
 */
function checkSilence(watch: LagWatch, before: LagWatch['lags'], input: LagInput): LagWatch {
  const { nowMs, standbys } = input;
  let result = watch;
  for (const [name, lag] of watch.lags) {
    const isBehind = (other: string): boolean => standbys.some((each) => each.name === other && each.lsn < lag.dueLsn);
    const { blocking, spare } = compare(input, isBehind);
    const isStuck = before.get(name)?.lsn === lag.lsn && nowMs - lag.dueSinceMs >= LATE_MS && blocking.includes(name);
    const isSilent = isStuck && input.answeredMs(name) < lag.dueSinceMs && !watch.laggards.has(name);
    const probedMs = isSilent ? (lag.probedMs ?? nowMs) : undefined;
    if (probedMs !== lag.probedMs) result = { ...result, lags: new Map(result.lags).set(name, { ...lag, probedMs }) };
    if (nowMs - (probedMs ?? nowMs) >= patienceOf(watch, nowMs) * SILENT_MS)
      result = replace(result, input, { cause: 'silent', names: [name], spare });
  }
  return result;
}

/** The standbys whose agents have to answer now. */
export function silentStandbys({ lags }: LagWatch, nowMs: number): readonly string[] {
  return [...lags].filter(([, { probedMs }]) => probedMs === nowMs).map(([name]) => name);
}

interface Replacement {
  readonly cause: Laggard['cause'];
  readonly names: readonly string[];
  /** The standbys that did better. */
  readonly spare: readonly string[];
}

/** Records the laggards if one of `spare` would then take a place. Other unlisted standbys are passed over too. */
function replace(watch: LagWatch, input: LagInput, { cause, names, spare }: Replacement): LagWatch {
  const { nowMs, standbys } = input;
  const chosen = names.length === 0 ? [] : input.chosenWith(watch.laggards);
  if (!names.some((name) => chosen.includes(name))) return watch;
  const noBetter = standbys.filter(({ name, isListed }) => !isListed && !spare.includes(name)).map(({ name }) => name);
  const laggards = new Map(watch.laggards);
  for (const name of [...names, ...noBetter])
    if (laggards.get(name)?.cause !== 'stalled') laggards.set(name, { cause, behindMs: nowMs });
  if (spare.every((name) => laggards.has(name))) for (const name of spare) laggards.delete(name);
  if (!input.chosenWith(laggards).some((name) => spare.includes(name) && !chosen.includes(name))) return watch;
  return { ...watch, laggards, replacedMs: [...watch.replacedMs.filter((atMs) => nowMs - atMs < RECENT_MS), nowMs] };
}

function withoutRecovered(watch: LagWatch, { nowMs, standbys }: LagInput): LagWatch['laggards'] {
  const laggards = new Map<string, Laggard>();
  for (const [name, laggard] of watch.laggards) {
    if (standbys.some((each) => each.name === name) && isLagging(watch.lags, name, nowMs))
      laggards.set(name, { ...laggard, behindMs: nowMs });
    else if (nowMs - laggard.behindMs < patienceOf(watch, nowMs) * RECOVERY_MS) laggards.set(name, laggard);
  }
  return [...watch.laggards].every(([name, laggard]) => laggards.get(name) === laggard) ? watch.laggards : laggards;
}

/** Returns `before` itself if nothing has changed, as on an idle cluster. */
export function watchLag(before: LagWatch, input: LagInput): LagWatch {
  const { nowMs } = input;
  const lags = noteLags(before.lags, input);
  const watch = changed(before, { lags, laggards: withoutRecovered({ ...before, lags }, input) });
  const limitMs = patienceOf(watch, nowMs) * STALLED_MS;
  const { blocking, spare } = compare(input, (name) => isLagging(lags, name, nowMs));
  const names = blocking.filter((name) => nowMs - (lags.get(name)?.blocksSinceMs ?? nowMs) >= limitMs);
  const checked = checkSpeed(replace(watch, input, { cause: 'stalled', names, spare }), input);
  return input.replacesSlow ? checkSilence(checked, before.lags, input) : checked;
}

/** Whether the next cycle should be a quick one. */
export function isMeasuring({ check, lags }: LagWatch): boolean {
  return check?.isOpen === true || [...lags.values()].some((lag) => (lag.blocksSinceMs ?? lag.probedMs) !== undefined);
}
