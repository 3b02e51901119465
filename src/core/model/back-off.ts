/** The delay after `failures` consecutive failures: 0 if there are none, then doubling from `firstMs` up to `largestMs`. */
export function backOffMs(failures: number, firstMs: number, largestMs: number): number {
  return failures <= 0 ? 0 : Math.min(largestMs, firstMs * 2 ** Math.min(failures - 1, 20));
}
