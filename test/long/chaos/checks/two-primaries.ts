/** A host's role at some moment between a probe and its response. */
export interface RoleSample {
  readonly member: string;
  readonly askedMs: number;
  readonly answeredMs: number;
  readonly accepts: boolean;
}

interface Stretch {
  readonly member: string;
  readonly fromMs: number;
  readonly toMs: number;
}

/** Probes further apart than this prove nothing about the time between them, because the host may have been frozen. */
const TOGETHER_MS = 400;

/** The time for which two hosts certainly both accepted writes, measured from a response to the next probe. */
export function bothAcceptMs(samples: readonly RoleSample[]): number {
  const members = [...new Set(samples.map(({ member }) => member))];
  const stretches = members.map((member) => stretchesOf(samples.filter((sample) => sample.member === member)));
  let total = 0;
  stretches.forEach((own, at) => {
    for (const mine of own)
      for (const other of stretches.slice(at + 1).flat())
        total += Math.max(0, Math.min(mine.toMs, other.toMs) - Math.max(mine.fromMs, other.fromMs));
  });
  return total;
}

function stretchesOf(samples: readonly RoleSample[]): readonly Stretch[] {
  const stretches: Stretch[] = [];
  samples.forEach((sample, at) => {
    const before = samples[at - 1];
    if (!sample.accepts || before?.accepts !== true) return;
    // A thawed host answers old probes, so only prompt responses count.
    const isOne = sample.answeredMs - before.askedMs <= TOGETHER_MS;
    if (isOne) stretches.push({ member: sample.member, fromMs: before.answeredMs, toMs: sample.askedMs });
  });
  return stretches;
}
