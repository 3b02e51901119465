// Keeps a promoted standby cluster out of its source's stanza. Both have one system identifier, so pgBackRest cannot tell them apart.
// Archiving is put on hold before the promotion, so it does not matter how the cluster is promoted.
import { leaderMember } from '../../../core/layout/decode-cluster.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { pause, poll } from '../../../system/deadline.ts';
import { isDefined } from '../../../system/is-defined.ts';
import type { RepositorySetup } from '../member/repository-setup.ts';
import type { Service, Services } from '../operations/start.ts';
import { timelineOf } from '../../repository/archive-index.ts';
import { archiveOf } from '../../repository/pgbackrest/archive.ts';
import { readInfo } from '../../repository/pgbackrest/catalog.ts';
import { putRecord, recordAt } from '../records.ts';
import { inheritedTimeline } from '../../../core/model/cluster-switch.ts';
import type { Takeover } from '../../repository/status.ts';

const READ_MS = 45_000;
const PROMOTION_MS = 10_000;
const POLL_MS = 250;
const REVIEW_MS = 60_000;

function isStandbyCluster({ context }: RepositorySetup): boolean {
  return context.cluster().view?.config.value?.standbyCluster !== undefined;
}

/** Starts the hold in a standby cluster. After the promotion, ends it if no other cluster uses the stanza. */
export async function reviewHold(service: Service): Promise<void> {
  const { setup, watcher } = service;
  const { keys } = setup.context;
  const { view, isCurrent } = setup.context.cluster();
  if (view === undefined || !isCurrent) return;
  const standby = recordAt(keys, 'standby');
  if (!isStandbyCluster(setup)) return standby && reviewPromoted(service);
  // A primary that is being demoted still has WAL to archive.
  if (leaderMember(view)?.data.role !== 'standby_leader') return;
  const isSeen = view.leader?.name === setup.context.name && watcher.isInspected;
  await setup.startHold();
  await putRecord(keys, 'standby', { seen: isSeen ? setup.id : standby?.seen });
}

async function reviewPromoted({ setup, watcher }: Service): Promise<void> {
  const { context, id, revision } = setup;
  const timeline = watcher.facts?.timeline;
  if (!setup.isPrimary || timeline === undefined) return;
  // A demoted cluster gets its own stanza back, unless another has archived a later timeline there.
  const ownTimeline = setup.state.has_backups === true ? (recordAt(context.keys, 'archive')?.timeline ?? 0) : 0;
  const lastTimeline = Math.max(ownTimeline, inheritedTimeline(context.cluster().view, id));
  const [newest] = await Promise.allSettled([newestTimeline(setup)]);
  if (setup.id !== id || isStandbyCluster(setup)) return;
  if (newest.status === 'fulfilled' && newest.value <= lastTimeline) return release({ setup, watcher });
  await context.keys.update('standby', (stored) => stored && { held_timeline: timeline, ...stored });
  if (newest.status === 'rejected') {
    await pause(PROMOTION_MS, setup.deadline(PROMOTION_MS));
    throw newest.reason;
  }
  await poll(
    () => setup.revision !== revision || isStandbyCluster(setup) || undefined,
    POLL_MS,
    setup.deadline(REVIEW_MS),
  );
}

/** 0 if there is no stanza. Throws KornakError if one has disappeared, because its repository is probably not mounted. */
async function newestTimeline(setup: RepositorySetup): Promise<number> {
  try {
    const repository = await setup.repository();
    const deadline = setup.deadline(READ_MS);
    const { directories, files } = await archiveOf(repository, await readInfo(repository, deadline)).list('', deadline);
    return Math.max(1, ...[...directories.slice(-1), ...files.keys()].map(timelineOf));
  } catch (error) {
    const isAbsent = error instanceof KornakError && error.problem.code === BACKUP_ERRORS.noStanza.code;
    if (isAbsent && recordAt(setup.context.keys, 'standby')?.seen !== setup.id) return 0;
    throw error;
  }
}

async function release({ setup, watcher }: Service): Promise<void> {
  await putRecord(setup.context.keys, 'standby', undefined);
  await setup.writeHoldFile();
  await watcher.readServer();
}

/** The operator's consent. It may arrive a moment before this member knows that it has been promoted. */
export async function takeOverArchive(service: Service): Promise<Takeover> {
  const { setup, watcher } = service;
  const { context } = setup;
  const ownTimeline = async (): Promise<number | undefined> => {
    await watcher.readServer();
    return setup.isPrimary && !isStandbyCluster(setup) ? watcher.facts?.timeline : undefined;
  };
  const own = await poll(ownTimeline, POLL_MS, setup.deadline(PROMOTION_MS));
  if (own === undefined)
    throw new KornakError(
      isStandbyCluster(setup) ? BACKUP_ERRORS.standbyCluster() : BACKUP_ERRORS.notLeader({ member: context.name }),
    );
  const { location: repository, stanza } = await setup.repository();
  const timeline = await newestTimeline(setup);
  const standby = recordAt(context.keys, 'standby');
  if (standby === undefined) return { repository, stanza, was_held: false };
  if (timeline >= (standby.held_timeline ?? own))
    throw new KornakError(BACKUP_ERRORS.timelineTaken({ stanza, timeline }));
  await release(service);
  context.publish({ kind: 'archive.taken_over', text: `took over stanza ${stanza} in ${repository}` });
  return { repository, stanza, was_held: true };
}

/** A repository that cannot be taken over does not keep the other one on hold. Its error is thrown afterwards. */
export async function takeOverArchives([first, second]: Services): Promise<Takeover> {
  const attempts = [takeOverArchive(first), second.setup.isConfigured ? takeOverArchive(second) : undefined] as const;
  await Promise.allSettled(attempts.filter(isDefined));
  const one = await attempts[0];
  const other = await attempts[1];
  return other === undefined ? one : { ...one, second: other };
}
