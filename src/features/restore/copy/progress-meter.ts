// Adds the amount, the speed and the remaining time to the progress of a copy or a replay.
import type { TaskProgress } from '../../../core/model/task.ts';
import { durationText, sizeText } from '../../../core/model/units.ts';
import type { Clock } from '../../../ports/clock.ts';

const ESTIMATE_AFTER_MS = 5_000;

/** The speed counts from the first report, because a resumed replay does not begin at zero. */
export function progressMeter(
  clock: Pick<Clock, 'bootMs'>,
  phase: string,
  totalBytes: number,
): (fraction: number) => TaskProgress {
  let first: { readonly fraction: number; readonly atMs: number } | undefined;
  return (fraction) => {
    if (totalBytes <= 0) return { phase, fraction };
    first ??= { fraction, atMs: clock.bootMs() };
    const elapsedMs = clock.bootMs() - first.atMs;
    const amount = `${sizeText(Math.round(fraction * totalBytes))} of ${sizeText(totalBytes)}`;
    if (elapsedMs < ESTIMATE_AFTER_MS || fraction <= first.fraction) return { phase, fraction, detail: amount };
    const perSecond = ((fraction - first.fraction) / elapsedMs) * 1_000;
    const left = durationText(Math.max(1, Math.round((1 - fraction) / perSecond)) * 1_000);
    const speed = sizeText(Math.round(perSecond * totalBytes));
    return { phase, fraction, detail: `${amount}, ${speed}/s, about ${left} left` };
  };
}
