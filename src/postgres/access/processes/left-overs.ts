import { atMost, type Deadline, isOver, pause } from '../../../system/deadline.ts';
import { signal } from './kill-server.ts';
import { allProcesses, isRunning, readProcess, sharesMounts, title } from '../../../system/process-table.ts';

const POLL_MS = 20;
const END_MS = 2_000;

/**
 * Kills programs that a previous agent left running on the data directory. A base backup that kept running would write
 * into a directory that is assumed to be free.
 */
export async function endLeftOvers(dataDir: string, deadline: Deadline): Promise<readonly string[]> {
  const found = leftOvers(dataDir);
  const limit = atMost(deadline, END_MS);
  for (;;) {
    const alive = found.filter(({ pid, startTicks }) => {
      const now = readProcess(pid);
      return now !== undefined && now.startTicks === startTicks && isRunning(now);
    });
    for (const { pid } of alive) signal(pid, 'SIGKILL');
    if (alive.length === 0 || isOver(limit)) return found.map(({ what }) => what);
    await pause(POLL_MS, limit);
  }
}

function leftOvers(dataDir: string) {
  return allProcesses()
    .filter((each) => isRunning(each) && each.pid !== process.pid && sharesMounts(each.pid))
    .map((each) => ({ pid: each.pid, startTicks: each.startTicks, what: programOn(title(each.pid), dataDir) }))
    .filter((each): each is typeof each & { what: string } => each.what !== undefined);
}

/** The name of the PostgreSQL tool in a command line, if it works on this data directory. */
export function programOn(commandLine: string, dataDir: string): string | undefined {
  const words = commandLine.split(' ');
  const program = words.slice(0, 8).find((word) => /^\/(.*\/)?[^/]*(basebackup|rewind|postgres)[^/]*$/.test(word));
  if (program === undefined) return undefined;
  const name = program.slice(program.lastIndexOf('/') + 1);
  const isOnIt =
    words.includes(`--pgdata=${dataDir}`) ||
    words.includes(`--target-pgdata=${dataDir}`) ||
    (words.includes('--single') && words[words.indexOf('-D') + 1] === dataDir);
  return isOnIt ? name : undefined;
}
