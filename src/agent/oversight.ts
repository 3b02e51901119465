// The agent and the guard find PostgreSQL through /proc and fence it with signals. Without the privileges for both, they would
// mistake a running primary for a stopped one.
import { join } from 'node:path';
import { AGENT_ERRORS } from '../errors/agent.ts';
import { pidFrom } from '../postgres/access/processes/find-postmaster.ts';
import { isRunning, readProcess, statusField, workingDirectory } from '../system/process-table.ts';
import { readIfPresent } from '../system/write-file.ts';
import { Refusal } from '../system/refusal.ts';

/** The capabilities that root needs for another user's processes, with their bits from capabilities(7). */
const CAPABILITIES = [
  { name: 'CAP_KILL', bit: 5n },
  { name: 'CAP_SYS_PTRACE', bit: 19n },
] as const;

/** Throws a Refusal if this agent could not see or kill the PostgreSQL in `dataDir`. */
export async function requireOversight(dataDir: string): Promise<void> {
  if (process.getuid?.() === 0) return requireCapabilities();
  const pid = pidFrom(await readIfPresent(join(dataDir, 'postmaster.pid')).catch(() => undefined));
  if (pid === undefined || !isHiddenServer(pid)) return;
  throw new Refusal(AGENT_ERRORS.serverHidden({ pid }));
}

function requireCapabilities(): void {
  const mask = statusField(process.pid, 'CapEff');
  if (mask === undefined) return;
  const lacking = CAPABILITIES.filter(({ bit }) => ((BigInt(`0x${mask}`) >> bit) & 1n) === 0n);
  if (lacking.length === 0) return;
  throw new Refusal(AGENT_ERRORS.capabilitiesMissing({ capabilities: lacking.map(({ name }) => name).join(' and ') }));
}

/** If the pid now belongs to a server of another user, the pid file is only stale. */
function isHiddenServer(pid: number): boolean {
  const isOurs =
    statusField(pid, 'Name')?.startsWith('postgres') === true && Number(statusField(pid, 'Uid')) === process.getuid?.();
  if (!isOurs || workingDirectory(pid) !== undefined) return false;
  const found = readProcess(pid);
  return found !== undefined && isRunning(found);
}
