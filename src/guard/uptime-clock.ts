import { openSync, readSync } from 'node:fs';

/** The resolution of /proc/uptime. The true boot time is at most this much later than the reading. */
export const uptimeStepMs = 10;

/**
 * Reads boot time in milliseconds. Unlike the clock of Node.js, it keeps counting during suspend. Returns Infinity if it cannot
 * be read, so that every deadline counts as passed.
 */
export function openUptimeClock(path = '/proc/uptime'): () => number {
  const fd = openSync(path, 'r');
  const buffer = Buffer.alloc(64);
  return () => {
    try {
      const length = readSync(fd, buffer, 0, buffer.length, 0);
      const seconds = Number.parseFloat(buffer.toString('latin1', 0, length));
      return Number.isFinite(seconds) ? Math.round(seconds * 1000) : Number.POSITIVE_INFINITY;
    } catch {
      return Number.POSITIVE_INFINITY;
    }
  };
}
