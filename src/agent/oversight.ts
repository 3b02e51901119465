// Agent and guard know PostgreSQL by what /proc tells of its processes, and fence it by signals. Without the rights for both they
// would take a running primary for one that is down.
import { join } from 'node:path';
import { pidFrom } from '../postgres/control/find-postmaster.ts';
import { isRunning, readProcess, statusField, workingDirectory } from '../system/process-table.ts';
import { readIfPresent } from '../system/write-file.ts';
import { Refusal } from '../system/refusal.ts';

/** What root needs for the processes of another account, by the bits of capabilities(7). */
const CAPABILITIES = [
  { name: 'CAP_KILL', bit: 5n },
  { name: 'CAP_SYS_PTRACE', bit: 19n },
] as const;

/** Throws a refusal where this agent could not see or end the PostgreSQL of `dataDir`. */
export async function requireOversight(dataDir: string): Promise<void> {
  if (process.getuid?.() === 0) return requireCapabilities();
  const pid = pidFrom(await readIfPresent(join(dataDir, 'postmaster.pid')).catch(() => undefined));
  if (pid === undefined || !isHiddenServer(pid)) return;
  throw new Refusal(
    `PostgreSQL runs with pid ${pid}, but /proc/${pid}/cwd may not be read, so that it could not be fenced.\n` +
      'Start it with the same group and rights as kornak: without file capabilities (setcap), setuid or setgid.',
  );
}

function requireCapabilities(): void {
  const mask = statusField(process.pid, 'CapEff');
  if (mask === undefined) return;
  const lacking = CAPABILITIES.filter(({ bit }) => ((BigInt(`0x${mask}`) >> bit) & 1n) === 0n);
  if (lacking.length === 0) return;
  throw new Refusal(
    `As root without ${lacking.map(({ name }) => name).join(' and ')}, kornak could not fence PostgreSQL, which runs under another account.\n` +
      'Start kornak as the account that owns the data directory, or grant what is missing (docker run --cap-add, CapabilityBoundingSet=).',
  );
}

/** A number that has gone to the server of another account is only that of a stale file. */
function isHiddenServer(pid: number): boolean {
  const isOurs =
    statusField(pid, 'Name')?.startsWith('postgres') === true && Number(statusField(pid, 'Uid')) === process.getuid?.();
  if (!isOurs || workingDirectory(pid) !== undefined) return false;
  const found = readProcess(pid);
  return found !== undefined && isRunning(found);
}
