import { HOUR_MS } from '../core/basics/magnitudes.ts';
import type { ClusterView } from '../core/model/cluster.ts';
import { localMinutes } from './output/local-time.ts';
import { Refusal, WrongUsage } from '../system/refusal.ts';
import type { Terminal } from './terminal/terminal.ts';
import { CTL_ERRORS } from '../errors/ctl.ts';
import { durationMsFromText } from '../core/settings/quantity.ts';
import { parseTypedDuration } from './typed-duration.ts';
import { parseLooseTime, withTypedOffset } from './typed-time.ts';

export interface ScheduleOptions {
  readonly action: 'restart' | 'switchover';
  /** The value of `--scheduled`. If undefined, the user is prompted, unless `--force` was given. */
  readonly scheduled: string | undefined;
  readonly isForced: boolean;
  readonly question: (example: string) => string;
  readonly view: ClusterView;
}

/** Returns the time with its zone, or undefined for "now". Throws Refusal if it is invalid or the cluster is paused. */
export async function scheduledTime(
  { action, scheduled, isForced, question, view }: ScheduleOptions,
  { terminal }: { readonly terminal: Terminal },
): Promise<string | undefined> {
  const example = localMinutes(new Date(terminal.now().getTime() + HOUR_MS));
  const typed = scheduled ?? (isForced ? 'now' : await terminal.ask(question(example), 'now'));
  if (typed.toLowerCase() === 'now') return undefined;
  const at = futureTime(typed, terminal.now());
  if (at === undefined) throw new Refusal(CTL_ERRORS.invalidTime({ text: typed, example }));
  if (view.config.value?.paused === true) throw new Refusal(CTL_ERRORS.scheduleWhilePaused({ action }));
  return at;
}

/** Undefined if the text is not a time. */
export function futureTime(typed: string, now: Date): string | undefined {
  try {
    return withTypedOffset(parseLooseTime(typed, now, 'future'), typed);
  } catch (error) {
    if (error instanceof WrongUsage) return undefined;
    throw error;
  }
}

/** Rewrites a duration that the REST API would not understand. An invalid one is left for the member to refuse. */
export function durationForApi(typed: string): string {
  const ms = parseTypedDuration(typed);
  return ms === undefined || ms === durationMsFromText(typed) ? typed : `${ms}ms`;
}

/** Parses `--timeout`. Throws Refusal unless it is a positive duration. */
export function timeoutMsOf(text: string | undefined, defaultMs: number): number {
  const timeoutMs = text === undefined ? defaultMs : (parseTypedDuration(text) ?? 0);
  if (timeoutMs <= 0) throw new Refusal(CTL_ERRORS.invalidTimeout());
  return timeoutMs;
}
