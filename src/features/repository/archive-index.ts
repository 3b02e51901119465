// What is known about a WAL archive, in a few numbers per directory. pgBackRest has one directory for each timeline
// and 4 GB of WAL, which is named like the first 16 digits of its segments. Pure.

/** Consecutive segments of one directory, by their last eight digits, and when the outer two were stored. */
export type Stretch = readonly [first: number, last: number, firstMs: number, lastMs: number];

export interface ArchiveIndex {
  /** History files by name, with the time at which each was stored. */
  readonly histories: ReadonlyMap<string, number>;
  /** A directory that has not been listed yet counts as complete. */
  readonly directories: ReadonlyMap<string, readonly Stretch[] | 'unlisted'>;
}

export const DIRECTORY_BYTES = 2 ** 32;

export function directoryOf(segment: string): string {
  return segment.slice(0, 16);
}

/** The name of a later or an earlier directory on the same timeline. */
export function neighborOf(directory: string, step: number): string {
  return (BigInt(`0x${directory}`) + BigInt(step)).toString(16).toUpperCase().padStart(16, '0');
}

/** The timeline of a segment, a directory or a history file. */
export function timelineOf(name: string): number {
  return Number.parseInt(name.slice(0, 8), 16);
}

function placeOf(segment: string): number {
  return Number.parseInt(segment.slice(16), 16);
}

/** Condenses the segments of one directory. A damaged one begins a stretch, which keeps the time of the one before. */
export function stretchesOf(
  segments: ReadonlyMap<string, number>,
  damaged: readonly string[] = [],
): readonly Stretch[] {
  const stretches: Stretch[] = [];
  for (const name of [...segments.keys()].toSorted()) {
    const place = placeOf(name);
    const storedMs = segments.get(name) ?? 0;
    const continued = stretches.at(-1)?.[1] === place - 1 && !damaged.includes(name) ? stretches.pop() : undefined;
    stretches.push([continued?.[0] ?? place, place, continued?.[2] ?? storedMs, storedMs]);
  }
  return stretches;
}

/** When the file was stored, or an earlier time if only that is known. Undefined if the file is missing. */
export function storedMsOf({ histories, directories }: ArchiveIndex, name: string): number | undefined {
  if (name.endsWith('.history')) return histories.get(name);
  const stretches = directories.get(directoryOf(name));
  if (stretches === 'unlisted') return 0;
  const place = placeOf(name);
  const [, end, firstMs, lastMs] = stretches?.find(([first, last]) => first <= place && place <= last) ?? [];
  return place === end ? lastMs : firstMs;
}

export function isMissing(index: ArchiveIndex, name: string): boolean {
  return storedMsOf(index, name) === undefined;
}
