// A separate program that ends a pause at its deadline, because PgBouncer stays paused if the router dies. It prints one line
// when it is ready, reads its order from stdin, and exits early once the router has recorded the end of the pause.
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { AdminConsole } from './console.ts';
import { machineMs, readPauseRecord } from './pause-record.ts';
import type { ResumerOrder } from './start-resumer.ts';

const POLL_MS = 250;
const RETRY_MS = 1_000;
const TRIES_MAX = 60;

let deadlineMs = Infinity;
// A service manager that stops the router signals this process too.
for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP']) process.on(signal, () => (deadlineMs = 0));
process.stdout.on('error', () => undefined).write('ready\n');
const order = await text(process.stdin);
if (order === '') process.exit(0);
const { login, recordFile, id, delayMs } = JSON.parse(order) as ResumerOrder;
// A signal from before the order does not count, because exiting now would leave the coming pause without a resumer.
deadlineMs = performance.now() + delayMs;

for (let tries = 0; tries < TRIES_MAX;) {
  // An unreadable record is no reason to leave clients waiting.
  const record = await readPauseRecord(recordFile);
  if (record !== undefined && (record.id !== id || record.isOver)) break;
  const leftMs = Math.min(deadlineMs - performance.now(), (record?.untilMs ?? Infinity) - machineMs());
  if (leftMs <= 0 && (await resume())) break;
  if (leftMs <= 0) tries += 1;
  await sleep(leftMs > 0 ? Math.min(leftMs, POLL_MS) : RETRY_MS);
}

/** False if it should be tried again. */
async function resume(): Promise<boolean> {
  try {
    const admin = await AdminConsole.open(login);
    await admin.resume().finally(() => admin.close());
    return true;
  } catch (error) {
    // A PgBouncer that is not running will not be paused when it starts.
    return /ECONNREFUSED|ENOENT/.test(String(error));
  }
}
