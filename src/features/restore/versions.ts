// What a major upgrade changes for a restore: a backup may need other programs, and a member may keep the data from before it.
import { callFeature } from '../../client/feature-client.ts';
import { reasonOf } from '../../core/basics/thrown.ts';
import type { ClusterView } from '../../core/model/cluster.ts';
import { formerSystemIds, isKeptForUndo, lastRestore } from '../../core/model/restore.ts';
import { RESTORE_ERRORS } from '../../errors/features/restore.ts';
import { findMemberBinaries } from '../../postgres/access/programs/binaries.ts';
import { directoryVersion } from '../../postgres/access/data/data-directory.ts';
import { Refusal } from '../../system/refusal.ts';
import { readUpgradeFile } from '../../system/upgrade-file.ts';
import { RESTORE_API } from './api.ts';
import { refusedSettings } from '../copies/server-settings.ts';
import { deadlineFor, type Instance } from '../copies/instance.ts';
import type { RestoreRequest } from './request.ts';
import type { VersionCheck } from './status.ts';
import type { Catalog } from './plan/catalog.ts';

const FIND_MS = 30_000;
const ASK_MS = 10_000;

/** Whether the cluster has been upgraded, and has or once had this system identifier. */
export function isOfUpgradedCluster(view: ClusterView, systemId: string): boolean {
  const restored = lastRestore(view);
  return restored?.major !== undefined && [restored.systemId, ...formerSystemIds(restored)].includes(systemId);
}

/** The same member, with the programs for the data in `dir`. Throws Refusal if they are not installed. */
export async function instanceForCopy(local: Instance, dir: string): Promise<Instance> {
  return withVersion(local, (await directoryVersion(dir)) ?? local.binaries.majorVersion);
}

async function withVersion(local: Instance, major: number): Promise<Instance> {
  const { member, dataDir, binaries } = local;
  if (major === binaries.majorVersion) return local;
  const options = { ...member.config().postgresql, dataDir, binDir: member.binDir };
  const found = await findMemberBinaries(options, deadlineFor(local, FIND_MS), major);
  if (found.kind === 'missing') throw new Refusal(found.problem);
  return { ...local, binaries: found.binaries };
}

/** Throws Refusal unless the members can run the backup. Only an upgraded cluster changes its version, and only for its own backups. */
export async function assertVersion(
  local: Instance,
  view: ClusterView,
  backup: Pick<Catalog, 'systemId' | 'successorId' | 'majorVersion'>,
  { inspect }: Pick<RestoreRequest, 'inspect'>,
): Promise<void> {
  const ours = local.binaries.majorVersion;
  const member = local.context.name;
  const { systemId, majorVersion: theirs = ours } = backup;
  if (theirs === ours) return;
  // A rebuilt cluster has no record of its upgrades, but its stanza has.
  const isEarlier = inspect === true && backup.successorId !== undefined;
  if (!isEarlier && !isOfUpgradedCluster(view, systemId))
    throw new Refusal(RESTORE_ERRORS.wrongVersion({ theirs, ours, member }));
  await withVersion(local, theirs);
  if (inspect === true) return;
  // A restore must work when members are lost, so one that does not answer is no obstacle.
  const call = { ...RESTORE_API.version, params: { major: theirs }, budgetMs: ASK_MS };
  const others = view.members.filter(({ name }) => name !== member);
  const answers = await Promise.all([
    checkVersion(local, theirs),
    ...others.map((each) => callFeature(local.context, each, call).catch(() => undefined)),
  ]);
  const obstacles = answers.flatMap((answer) => answer?.obstacle ?? []);
  if (obstacles.length > 0)
    throw notReady(
      obstacles.join('; '),
      `install PostgreSQL ${theirs} on every member, and remove the settings that it does not know`,
    );
}

export async function checkVersion(local: Instance, major: number): Promise<VersionCheck> {
  const detail = await withVersion(local, major).then(refusedSettings, reasonOf);
  return { obstacle: detail === undefined ? null : `${local.context.name} cannot run PostgreSQL ${major}: ${detail}` };
}

/** A kept member stays untouched only while the cluster keeps the system identifier that the upgrade gave it. */
export async function assertSparesKept(
  { dataDir, context }: Pick<Instance, 'dataDir' | 'context'>,
  view: ClusterView,
  systemId: string,
): Promise<void> {
  if ((await readUpgradeFile(dataDir))?.hold !== undefined)
    throw notReady(`a major upgrade holds the data of ${context.name}`, 'choose another member with --member');
  const kept = view.members.find(isKeptForUndo);
  if (kept !== undefined && systemId !== view.initialize.value)
    throw notReady(
      `it would replace the data that ${kept.name} keeps from before the major upgrade`,
      'first run "kornakctl upgrade --undo" to return to that data, or "kornakctl upgrade --finish" to give it up',
    );
}

function notReady(reason: string, remedy: string): Refusal {
  return new Refusal(RESTORE_ERRORS.clusterNotReady({ reason, remedy }));
}
