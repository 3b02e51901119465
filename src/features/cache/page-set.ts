// Sets of pages of one file. They are kept compressed, so that the list of a large server fits the heap.
import { deflateRawSync, inflateRawSync } from 'node:zlib';

export interface PageRange {
  readonly first: number;
  readonly count: number;
}

/** Enough for a file of 64 GiB. */
const BITMAP_BYTES_MAX = 2 ** 20;
/** Reading across a gap of this many pages saves a request, which is what a rented disk is short of. */
const GAPS = [16, 4, 1];

export function encodePages(pages: readonly number[]): string {
  const bitmap = Buffer.alloc((pages.reduce((last, page) => Math.max(last, page), 0) >> 3) + 1);
  for (const page of pages) bitmap[page >> 3] = (bitmap[page >> 3] ?? 0) | (1 << (page & 7));
  return deflateRawSync(bitmap, { level: 1 }).toString('base64');
}

/** In ascending order, and without the pages of `except`. */
export function decodePages(encoded: string, except?: string): readonly number[] {
  if (encoded === except) return [];
  const bitmap = bitmapOf(encoded);
  const excluded = except === undefined ? undefined : bitmapOf(except);
  const pages: number[] = [];
  for (let at = 0; at < bitmap.length; at += 1) {
    const bits = (bitmap[at] ?? 0) & ~(excluded?.[at] ?? 0);
    for (let bit = 0; bits >> bit !== 0; bit += 1) if ((bits >> bit) & 1) pages.push(8 * at + bit);
  }
  return pages;
}

function bitmapOf(encoded: string): Buffer {
  return inflateRawSync(Buffer.from(encoded, 'base64'), { maxOutputLength: BITMAP_BYTES_MAX });
}

/** Covers ascending pages with ranges of at most `longest` pages. It includes gaps only if the total stays within `allowed` pages. */
export function rangesOf(pages: readonly number[], longest: number, allowed: number): readonly PageRange[] {
  for (const gap of GAPS) {
    const ranges = joined(pages, longest, gap);
    if (pageCount(ranges) <= allowed) return ranges;
  }
  return joined(pages, longest, 0);
}

function joined(pages: readonly number[], longest: number, gap: number): readonly PageRange[] {
  const ranges: { first: number; count: number }[] = [];
  for (const page of pages) {
    const last = ranges.at(-1);
    if (last !== undefined && page - last.first < Math.min(last.count + gap + 1, longest))
      last.count = page - last.first + 1;
    else ranges.push({ first: page, count: 1 });
  }
  return ranges;
}

export function pageCount(parts: readonly { readonly count: number }[]): number {
  return parts.reduce((sum, { count }) => sum + count, 0);
}
