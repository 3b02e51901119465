// kornak --wal-position. It only reads, so it can run beside the agent and its server.
import { findBinDir } from '../config/checks/find-bin-dir.ts';
import { reasonOf } from '../core/basics/thrown.ts';
import { lsnToText } from '../core/model/lsn.ts';
import { AGENT_ERRORS } from '../errors/agent.ts';
import { deadlineIn } from '../system/deadline.ts';
import { Refusal } from '../system/refusal.ts';
import { endOfWal, READ_WAL_MS } from './end-of-wal.ts';
import { loadConfig } from './load-config.ts';
import { accountFor } from './run-as.ts';
import { SystemClock } from './system-clock.ts';

export async function printWalPosition(paths: readonly string[]): Promise<void> {
  const { name, postgresql } = (await loadConfig(paths)).config;
  try {
    const binDir = await findBinDir(postgresql, process.env);
    const options = { ...postgresql, binDir, runAs: accountFor(postgresql.dataDir) };
    const end = await endOfWal(options, deadlineIn(new SystemClock(), READ_WAL_MS));
    if (end.lsn < end.replayedLsn)
      throw new Error(`it is readable only up to ${end.text}, but was replayed up to ${lsnToText(end.replayedLsn)}`);
    process.stdout.write(`WAL position of ${name}: ${end.text}\n`);
  } catch (error) {
    throw new Refusal(AGENT_ERRORS.walEndUnknown({ name, detail: reasonOf(error) }));
  }
}
