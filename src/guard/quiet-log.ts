import { write } from 'node:fs';

/** Lines queued while the disk is slow. Further lines are dropped. */
const waitingMax = 20;

/** Writes to standard error without blocking on the disk. */
export function openQuietLog(): (text: string) => void {
  const waiting: string[] = [];
  let writing = false;
  const next = (): void => {
    const line = waiting.shift();
    writing = line !== undefined;
    if (line !== undefined) write(2, line, () => next());
  };
  return (text) => {
    if (waiting.length < waitingMax) waiting.push(`${new Date().toISOString()} guard ${process.pid}: ${text}\n`);
    if (!writing) next();
  };
}
