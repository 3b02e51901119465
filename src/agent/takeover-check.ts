// Keeps the agent from renaming a standby that was set up by hand, while its primary's commits wait for the old name.
import { join } from 'node:path';
import { reasonOf } from '../core/basics/thrown.ts';
import type { DynamicConfig } from '../core/settings/dynamic-config.ts';
import { remoteName } from '../core/settings/remote-name.ts';
import { isSameName, parseSyncNames } from '../core/sync/sync-names.ts';
import { REPLICATION_ERRORS } from '../errors/replication.ts';
import type { PostgresOptions } from '../postgres/access/base/options.ts';
import { unfinishedWork } from '../postgres/access/data/unfinished-mark.ts';
import { awaitedNames, formerConnection } from '../postgres/observe/status/synchronous-name.ts';
import { deadlineIn } from '../system/deadline.ts';
import { Refusal } from '../system/refusal.ts';
import { exists } from '../system/write-file.ts';
import type { Place } from './prepare.ts';

const ASK_MS = 15_000;

/** Throws Refusal if the takeover would make commits wait forever. It runs before the agent changes anything. */
export async function refuseRenamedStandby(
  options: PostgresOptions,
  { unmanagedPid, isFromPatroni }: Place['takeover'],
  config: DynamicConfig,
): Promise<void> {
  const { scope, memberName, dataDir, clock } = options;
  // It is undefined if Kornak has written the configuration, or if there is none.
  if (isFromPatroni !== false) return;
  const isRemote = config.standbyCluster !== undefined;
  // In synchronous mode, the leader's agent replaces the names.
  if (!isRemote && config.synchronousMode !== 'off') return;
  if (!(await exists(join(dataDir, 'standby.signal'))) || (await unfinishedWork(options)) !== undefined) return;
  const deadline = deadlineIn(clock, ASK_MS);
  const ask = async () => {
    const former = await formerConnection(options, unmanagedPid !== undefined, deadline);
    return former && { ...former, setting: await awaitedNames(options, former.upstream, deadline) };
  };
  // An unreachable primary must not keep its standby without an agent.
  const found = await ask().catch((error: unknown) =>
    options.note?.(`could not check the primary's synchronous_standby_names: ${reasonOf(error)}`, 'WARNING'),
  );
  if (found === undefined) return;
  const { name: oldName, setting } = found;
  const newName = isRemote ? remoteName(config, scope, memberName) : memberName;
  const isListed = (name: string): boolean => parseSyncNames(setting).names.some((each) => isSameName(each, name));
  if (!isListed(oldName) || isListed(newName)) return;
  const refusal = isRemote
    ? REPLICATION_ERRORS.takeoverRenamesRemoteStandby
    : REPLICATION_ERRORS.takeoverRenamesStandby;
  throw new Refusal(refusal({ setting, oldName, newName }));
}
