import { durationMsFromText } from '../core/settings/quantity.ts';
import { CTL_ERRORS } from '../errors/ctl.ts';
import { Refusal } from '../system/refusal.ts';

/** Parses `--timeout`. Throws Refusal unless it is a positive duration. */
export function timeoutMsOf(text: string | undefined, defaultMs: number): number {
  const timeoutMs = text === undefined ? defaultMs : (durationMsFromText(text) ?? 0);
  if (timeoutMs <= 0) throw new Refusal(CTL_ERRORS.invalidTimeout());
  return timeoutMs;
}
