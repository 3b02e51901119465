import type { Holding } from '../../../support/holding.ts';

export interface MemberStory {
  readonly member: string;
  /** Nothing has happened yet. */
  readonly start: Holding;
  /** Under load, after the warm-up. */
  readonly warm: Holding;
  /** Under load, at the end of the run. */
  readonly late: Holding;
  /** Idle again, with the original leader. */
  readonly end: Holding;
}

const GROWTH_MAX = 0.15;
/** Pools keep connections for a while, and a running observation uses some. */
const DESCRIPTORS_MORE_MAX = 4;

const MEASURES = {
  'resident memory': ({ rssMiB }: Holding) => rssMiB,
  'heap without compiled code': ({ heapMiB, codeMiB }: Holding) => heapMiB - codeMiB,
};

function growth(from: number, to: number): number {
  return to / from - 1;
}

function total(counts: Readonly<Record<string, number>>): number {
  return Object.values(counts).reduce((sum, each) => sum + each, 0);
}

function percent(share: number): string {
  return `${share >= 0 ? '+' : ''}${(share * 100).toFixed(1)} %`;
}

/** Returns one message for each resource that has grown. */
export function complaintsOf({ member, start, warm, late, end }: MemberStory): readonly string[] {
  const complaints: string[] = [];
  for (const [what, of] of Object.entries(MEASURES)) {
    const more = growth(of(warm), of(late));
    if (more > GROWTH_MAX)
      complaints.push(`${member}: ${what} ${of(warm).toFixed(1)} → ${of(late).toFixed(1)} MiB (${percent(more)})`);
  }
  const fds = total(end.descriptors) - total(start.descriptors);
  if (fds > DESCRIPTORS_MORE_MAX)
    complaints.push(
      `${member}: ${fds} descriptors more: ${countsText(start.descriptors)} → ${countsText(end.descriptors)}`,
    );
  const timers = (end.active['Timeout'] ?? 0) - (start.active['Timeout'] ?? 0);
  if (timers > 0) complaints.push(`${member}: ${timers} timers more: ${countsText(end.active)}`);
  return complaints;
}

function countsText(counts: Readonly<Record<string, number>>): string {
  return Object.entries(counts)
    .map(([name, count]) => `${count} ${name}`)
    .join(', ');
}

export function holdingText({ rssMiB, heapMiB, codeMiB, descriptors, active }: Holding): string {
  return `RSS ${rssMiB.toFixed(1)} MiB, heap ${heapMiB.toFixed(1)} MiB (code ${codeMiB.toFixed(1)}); ${countsText(descriptors)}; active: ${countsText(active)}`;
}
