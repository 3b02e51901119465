// What a major upgrade changes for a restore: a backup may need other programs, and a member may keep the data from before it.
import type { ClusterView } from '../../core/model/cluster.ts';
import { formerSystemIds, isKeptForUndo, lastRestore } from '../../core/model/restore.ts';
import { RESTORE_ERRORS } from '../../errors/features/restore.ts';
import { findMemberBinaries } from '../../postgres/control/binaries.ts';
import { directoryVersion } from '../../postgres/data/data-directory.ts';
import { Refusal } from '../../system/refusal.ts';
import { readUpgradeFile } from '../../system/upgrade-file.ts';
import { refusedSettings } from './copy/server-settings.ts';
import { type Host, within } from './host.ts';
import type { RestoreRequest } from './request.ts';

const FIND_MS = 30_000;

/** Whether the cluster has been upgraded, and has or once had this system identifier. */
export function isOfUpgradedCluster(view: ClusterView, systemId: string): boolean {
  const restored = lastRestore(view);
  return restored?.major !== undefined && [restored.systemId, ...formerSystemIds(restored)].includes(systemId);
}

/** The same member, with the programs for the data in `dir`. Throws Refusal if they are not installed. */
export async function hostForCopy(host: Host, dir: string): Promise<Host> {
  return withVersion(host, (await directoryVersion(dir)) ?? host.binaries.majorVersion);
}

async function withVersion(host: Host, major: number): Promise<Host> {
  const { member, dataDir, binaries } = host;
  if (major === binaries.majorVersion) return host;
  const options = { ...member.config().postgresql, dataDir, binDir: member.binDir };
  const found = await findMemberBinaries(options, within(host, FIND_MS), major);
  if (found.kind === 'missing') throw new Refusal(found.problem);
  return { ...host, binaries: found.binaries };
}

/** Throws Refusal unless this member can run the backup. Only an upgraded cluster changes its version, and only for its own backups. */
export async function assertVersion(
  host: Host,
  view: ClusterView,
  backup: { readonly systemId: string; readonly majorVersion?: number },
  { inspect }: Pick<RestoreRequest, 'inspect'>,
): Promise<void> {
  const [ours, member] = [host.binaries.majorVersion, host.context.name];
  const { systemId, majorVersion: theirs = ours } = backup;
  if (theirs === ours) return;
  if (!isOfUpgradedCluster(view, systemId)) throw new Refusal(RESTORE_ERRORS.wrongVersion({ theirs, ours, member }));
  const other = await withVersion(host, theirs);
  const detail = inspect === true ? undefined : await refusedSettings(other);
  if (detail !== undefined)
    throw notReady(
      `PostgreSQL ${theirs} does not accept the settings of ${member}: ${detail}`,
      'remove the setting where it is made: with "kornakctl edit-config", ALTER SYSTEM, or in the file',
    );
}

/** A kept member stays untouched only while the cluster keeps the system identifier that the upgrade gave it. */
export async function assertSparesKept(
  { dataDir, context }: Pick<Host, 'dataDir' | 'context'>,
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
