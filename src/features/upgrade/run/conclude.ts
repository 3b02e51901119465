// The two ways to conclude an upgrade: return to the kept member's data, or remove the old files.
import type { RunningOperation } from '../../../client/record/operation.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { ClusterView } from '../../../core/model/cluster.ts';
import { DOWNGRADE } from '../../../core/model/restore.ts';
import { holdFor } from '../../../core/operations/holds.ts';
import { UPGRADE_ERRORS } from '../../../errors/features/upgrade.ts';
import { allEnded } from '../../../system/all-ended.ts';
import { Refusal } from '../../../system/refusal.ts';
import { type Instance, QUEUE_MS, readView } from '../../copies/instance.ts';
import { UPGRADE_API } from '../api.ts';
import { keepOldBackups, startBackup, tryKeepingOldBackups } from '../backups.ts';
import { assertPrimary } from '../check/survey.ts';
import { controlOf } from '../data/programs.ts';
import { IndexRebuild } from '../indexes/rebuild.ts';
import { listed } from '../indexes/report.ts';
import { readJournal } from '../journal.ts';
import { type Participant, stopOf } from '../participant.ts';
import { askMember, callOn } from '../peers.ts';
import type { UpgradeOutcome } from '../protocol.ts';
import { aloneNotes, awaitPrimary } from './afterwards.ts';
import { rebuildOrder, remedyLine } from '../../../postgres/jobs/collations/reindex.ts';

const MAY_SERVE = new Set(['running', 'starting', 'stopping', 'restarting', 'stop failed']);

/** On the kept member. The others stay stopped until it leads, and then move their data aside and clone it. */
export async function undoUpgrade(
  local: Instance,
  operation: RunningOperation,
  participant: Participant,
): Promise<UpgradeOutcome> {
  const { context, signal } = local;
  const journal = await readJournal(local);
  const view = await readView(local);
  if (journal?.role !== 'kept' || journal.stage !== 'held' || view.initialize.value !== journal.to.system_id)
    throw new Refusal(
      UPGRADE_ERRORS.nothingTo({
        action: 'undo',
        reason: `${context.name} does not keep the data from before an upgrade`,
      }),
    );
  const { systemId, checkpointTimeline: timeline } = await controlOf(local, local.dataDir);
  const stop = stopOf(local, operation.id, DOWNGRADE);
  const phase = 'stopping the cluster';
  operation.progress({ phase });
  await operation.confirm({ hold: holdFor('cluster stop') });
  // The upgrade may not have done this.
  await tryKeepingOldBackups(local, true);
  await stop.announce();
  await stop.stop({
    highestTimeline: undefined,
    signal,
    onWait: (awaited) => operation.progress({ phase, waiting_for: awaited }),
    alsoAwait: (now) => Promise.resolve(stillRunning(now)),
  });
  await operation.passPointOfNoReturn();
  await stop.commitVersion({ systemId, timeline, major: journal.from.major, replicas: [] });
  operation.progress({ phase: 'starting the old version', waiting_for: `${context.name} to accept writes` });
  await participant.settle();
  const version = journal.from.major;
  await awaitPrimary(local, version);
  await stop.release();
  context.publish({
    kind: 'upgrade.undone',
    text: `the cluster was returned to PostgreSQL ${version}, as of ${journal.stoppedAt}`,
  });
  const notes = await startBackup(local).catch((error: unknown) => [
    `Take a full backup. It could not be started: ${reasonOf(error)}`,
  ]);
  return {
    outcome: 'undone',
    version,
    notes: ['The other members move their upgraded data aside, and are cloned.', ...aloneNotes(local), ...notes],
  };
}

function stillRunning({ members }: ClusterView): string | undefined {
  const member = members.find(({ data }) => MAY_SERVE.has(data.state ?? ''));
  return member && `${member.name} to stop`;
}

/** On the running primary, which shows that the old files are not the only copy. */
export async function finishUpgrade(local: Instance, operation: RunningOperation): Promise<UpgradeOutcome> {
  assertPrimary(local);
  const names = (await readView(local)).members.map(({ name }) => name);
  operation.progress({ phase: 'removing the old files' });
  await operation.passPointOfNoReturn();
  const results = await allEnded(
    names.map((name) => askMember(local, name, { step: 'finish', id: operation.id }, QUEUE_MS)),
  );
  await keepOldBackups(local, false);
  const removed = names.filter((_, index) => results[index] === true);
  const note =
    removed.length === 0 ? 'No running member had old files.' : `Removed the old files on ${removed.join(', ')}.`;
  const cleanup = names.map((name) =>
    callOn(local, name, UPGRADE_API.cleanup).then(
      ({ notes }) => notes,
      (error: unknown) => [
        `Warning: do not run pg_dropcluster or purge the old version on ${name} if pg_lsclusters shows its data directory. It could not be checked: ${reasonOf(error)}`,
      ],
    ),
  );
  const indexes = indexNotes(local).catch((error: unknown) => [
    `Warning: the indexes could not be checked: ${reasonOf(error)}`,
  ]);
  const notes = [note, ...(await Promise.all([...cleanup, indexes])).flat()];
  return { outcome: 'finished', version: local.binaries.majorVersion, notes };
}

async function indexNotes(local: Instance): Promise<readonly string[]> {
  const rebuild = await IndexRebuild.open(local, (await readView(local)).initialize.value);
  const left = rebuildOrder((await rebuild?.left()) ?? [], true);
  return listed('Warning: these have not been rebuilt, and may give wrong answers:', left.map(remedyLine));
}
