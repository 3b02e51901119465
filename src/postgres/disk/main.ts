// The disk helper accesses the disks for the agent, so that a hung disk blocks only this process. It exits when its
// standard input closes, and imports no project code from outside this folder.
import { look } from './look.ts';
import type { DiskReply, DiskRequest } from './protocol.ts';
import { Replies } from './replies.ts';
import { probeByWriting } from './write-probe.ts';

async function answer(request: DiskRequest): Promise<DiskReply> {
  const { id } = request;
  try {
    if (request.op === 'look') return { id, facts: await look(request.dataDir, request.stateDir) };
    return { id, probe: await probeByWriting(request.dir) };
  } catch (error) {
    return { id, failed: error instanceof Error ? error.message : String(error) };
  }
}

// Missing files are routine here, and only the messages of errors are used.
Error.stackTraceLimit = 0;
process.chdir('/');
process.stdout.on('error', () => process.exit(0));
const replies = new Replies((text) => process.stdout.write(text));
let rest = '';
process.stdin.setEncoding('utf8').on('data', (chunk: string) => {
  const lines = (rest + chunk).split('\n');
  rest = lines.pop() ?? '';
  for (const line of lines) void replies.send(answer(JSON.parse(line) as DiskRequest));
});
process.stdin.on('end', () => process.exit(0));
