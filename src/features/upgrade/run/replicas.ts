// Waits until the upgraded replicas can serve readers again. Each function returns notes about those that cannot.
import { followsLeader } from '../../../client/members/roles.ts';
import type { RunningOperation } from '../../../client/record/operation.ts';
import { deadlineIn, pause, poll } from '../../../system/deadline.ts';
import { BULK_MS } from '../../copies/instance.ts';
import type { UpgradingMember } from '../journal.ts';

type Progress = RunningOperation['progress'];

const POLL_MS = 25;
const WAIT_MS = 60_000;
const BEHIND = `SELECT application_name AS name, replay_lsn::text AS lsn FROM pg_stat_replication
  WHERE application_name = ANY ($1) AND (replay_lsn >= $2::pg_lsn) IS NOT TRUE ORDER BY 1`;

export async function awaitStreaming(
  { context, signal }: UpgradingMember,
  linked: readonly string[],
  progress: Progress,
): Promise<readonly string[]> {
  const late = (): readonly string[] =>
    (context.cluster().view?.members ?? [])
      .filter(({ name, data }) => linked.includes(name) && !followsLeader(data))
      .map(({ name }) => name);
  const look = (): true | undefined => {
    if (late().length === 0) return true;
    progress({ phase: 'starting the replicas', waiting_for: `${late().join(', ')} to stream` });
    return undefined;
  };
  await poll(look, POLL_MS, deadlineIn(context.clock, WAIT_MS, signal));
  return late().map((name) => `${name} does not stream yet. See "kornakctl explain".`);
}

/** A replica has the old indexes until it has replayed their rebuild. The wait continues for as long as any of them advances. */
export function awaitReplay(
  { context: { clock }, member, signal }: UpgradingMember,
  linked: readonly string[],
  progress: Progress,
): Promise<readonly string[]> {
  return member.sql({ timeoutMs: BULK_MS, signal }, async (query) => {
    const [{ end } = {}] = await query('SELECT pg_current_wal_flush_lsn()::text AS "end"');
    let last = { positions: '', atMs: clock.bootMs() };
    for (;;) {
      const behind = await query(BEHIND, [linked, end]);
      const names = behind.map(({ name }) => String(name));
      const positions = JSON.stringify(behind);
      if (positions !== last.positions) last = { positions, atMs: clock.bootMs() };
      if (names.length === 0 || clock.bootMs() - last.atMs > WAIT_MS)
        return names.map(
          (name) => `Warning: ${name} has stopped replaying, and may give wrong answers until it has caught up.`,
        );
      progress({ phase: 'starting the replicas', waiting_for: `${names.join(', ')} to replay the WAL of the upgrade` });
      await pause(4 * POLL_MS, deadlineIn(clock, WAIT_MS, signal));
    }
  });
}
