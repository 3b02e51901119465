// Makes room for a restore by deleting the tables of this replica. Its configuration, links and WAL stay in the data
// directory, because the restore reads them.
import { basename, join } from 'node:path';
import type { RunningOperation } from '../../../client/record/operation.ts';
import { holdFor } from '../../../core/operations/holds.ts';
import { STAYS_DOWN } from '../../../core/stop/obstacles.ts';
import { isInSync, STAYS_DOWN_ALONE, whyNotOverwritable } from '../../../core/stop/overwrite.ts';
import { RESTORE_ERRORS } from '../../../errors/features/restore.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { forgetTablespaces } from '../../../postgres/jobs/directories/clone-tablespaces.ts';
import { postmasterAtWork } from '../../../postgres/access/processes/find-postmaster.ts';
import { tableDirectories } from '../../../postgres/access/data/data-size.ts';
import { markUnfinished } from '../../../postgres/access/data/unfinished-mark.ts';
import { poll } from '../../../system/deadline.ts';
import { Refusal } from '../../../system/refusal.ts';
import { exists } from '../../../system/write-file.ts';
import { applyMove } from '../../copies/exchange.ts';
import { deadlineFor, type Instance, readView } from '../../copies/instance.ts';
import { parked, parkedTablespace } from '../../copies/places.ts';
import type { ClusterStop } from '../../host/cluster-stop.ts';
import { survey } from '../plan/survey.ts';
import type { Journal } from '../records.ts';

interface Overwrite {
  readonly journal: Journal;
  readonly update: (change: Partial<Journal>) => Promise<void>;
  readonly operation: RunningOperation;
  readonly stop: ClusterStop;
}

const POLL_MS = 100;
const STOP_MS = 600_000;

/** May be repeated. The tables move to the place of the copy, which every extraction and rollback empties. */
export async function giveUpData(local: Instance, overwrite: Overwrite): Promise<void> {
  const { journal, update, operation, stop } = overwrite;
  const { request, label, overwritten } = journal;
  const { dataDir, context, member } = local;
  if (request?.overwrite !== true || overwritten === 'done') return;
  // A restore that is known to fail must not cost a replica.
  if (overwritten === undefined) await survey(local, request);
  await operation.confirm({ hold: holdFor('member restart', { members: [context.name] }) });
  await stop.stopForOverwrite();
  await awaitRelease(local, overwrite);
  const tables = await tableDirectories(dataDir);
  const homes = tables.map(({ home }) => home).filter((home) => home !== dataDir);
  await operation.confirm();
  await update({ overwritten: 'begun', tablespaces: [...new Set([...journal.tablespaces, ...homes])] });
  operation.progress({ phase: `deleting the data of ${context.name}` });
  await markOverwritten(local);
  for (const { home, path } of tables) {
    const place = home === dataDir ? parked(home, label) : parkedTablespace(home, label);
    if (await exists(path)) await applyMove({ from: path, to: join(place, basename(path)) }, member.runAs);
  }
  await update({ overwritten: 'done' });
}

/** The agent never starts such a directory. Once the restore has released it, the member is cloned again. */
export async function markOverwritten({ member, dataDir }: Instance): Promise<void> {
  await forgetTablespaces(member);
  await markUnfinished({ stateDir: member.stateDir, runAs: member.runAs, dataDir }, 'clone');
}

/** Waits until the agent keeps PostgreSQL stopped, and etcd confirms after that that no election needs this data. */
async function awaitRelease(local: Instance, { operation, stop }: Overwrite): Promise<void> {
  const { name: member } = local.context;
  let awaited = '';
  const look = async (): Promise<true | undefined> => {
    const isKeptDown = [STAYS_DOWN_ALONE, STAYS_DOWN].includes(local.member.status()?.rule ?? '');
    const isStopped = isKeptDown && postmasterAtWork(local.dataDir) === undefined;
    const view = await readView(local);
    stop.assertOwned(view);
    const problem = whyNotOverwritable(view, member);
    if (problem !== undefined) throw new Refusal(problem);
    if (isStopped && !isInSync(view, member)) return true;
    awaited = isInSync(view, member) ? 'the leader to remove it from /sync' : 'its agent to stop PostgreSQL';
    operation.progress({ phase: `stopping ${member}`, waiting_for: awaited });
    return undefined;
  };
  const isReleased = await poll(look, POLL_MS, deadlineFor(local, STOP_MS));
  local.signal.throwIfAborted();
  if (isReleased !== true)
    throw new Refusal(RESTORE_ERRORS.cannotOverwrite({ member, reason: `timed out waiting for ${awaited}` }));
}

/** For a failure that came after this member's data was deleted. */
export function withOverwriteHint({ context }: Instance, error: unknown): unknown {
  if (!(error instanceof KornakError) || context.signal.aborted) return error;
  const hint = `${error.problem.hint}; ${context.name} was overwritten, and will be cloned again from the members that still have the data`;
  return new Refusal({ ...error.problem, hint }, { cause: error });
}
