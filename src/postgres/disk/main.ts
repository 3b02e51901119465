// The disk helper accesses the disks for the agent, so that a hung disk blocks only this process. It exits when its
// standard input closes, and imports no project code from outside this folder. This file runs in two threads, one for each channel.
import { readSync, writeFileSync } from 'node:fs';
import { StringDecoder } from 'node:string_decoder';
import { isMainThread, Worker } from 'node:worker_threads';
import { BLOCKING_CALLS, type FileCalls, POOLED_CALLS } from './file-calls.ts';
import { look } from './look.ts';
import { type DiskReply, type DiskRequest, HEARTBEAT, LINE_CHARS_MAX, MessageReader, SERIAL_FD } from './protocol.ts';
import { Replies } from './replies.ts';
import { probeByWriting } from './write-probe.ts';

const requests = new MessageReader<DiskRequest>();

async function answer(request: DiskRequest, calls: FileCalls): Promise<DiskReply> {
  const { id } = request;
  try {
    if (request.op === 'look') return { id, facts: await look(request.dataDir, request.stateDir, calls) };
    return { id, probe: await probeByWriting(request.dir, calls) };
  } catch (error) {
    return { id, failed: error instanceof Error ? error.message : String(error) };
  }
}

function serveConcurrently(): void {
  // A normal exit would wait for threads that hang.
  const exit = (): void => void process.kill(process.pid, 'SIGKILL');
  process.chdir('/');
  process.stdout.on('error', exit);
  const replies = new Replies((text) => process.stdout.write(text));
  process.stdin.setEncoding('utf8').on('data', (chunk: string) => {
    for (const request of requests.push(chunk)) void replies.send(answer(request, POOLED_CALLS));
  });
  process.stdin.on('end', exit);
}

function nameProcess(): void {
  try {
    writeFileSync('/proc/thread-self/comm', 'kornak-disk');
  } catch {
    // A sandbox may forbid it, and nothing depends on the name.
  }
}

/** If the thread cannot start or fails, its channel stays silent, and the agent uses the other one. */
function startSerialThread(): void {
  try {
    new Worker(new URL(import.meta.url), { resourceLimits: { codeRangeSizeMb: 16 } }).on('error', () => undefined);
  } catch {
    // The limit on threads has been reached.
  }
}

async function serveSerially(): Promise<void> {
  const buffer = Buffer.alloc(LINE_CHARS_MAX);
  const decoder = new StringDecoder('utf8');
  writeFileSync(SERIAL_FD, HEARTBEAT);
  for (let bytes = readSync(SERIAL_FD, buffer); bytes > 0; bytes = readSync(SERIAL_FD, buffer)) {
    let text = '';
    for (const request of requests.push(decoder.write(buffer.subarray(0, bytes))))
      text += `${JSON.stringify(await answer(request, BLOCKING_CALLS))}\n`;
    writeFileSync(SERIAL_FD, text);
  }
}

// Missing files are routine here, and only the messages of errors are used.
Error.stackTraceLimit = 0;
if (isMainThread) {
  nameProcess();
  serveConcurrently();
  startSerialThread();
} else {
  await serveSerially();
}
