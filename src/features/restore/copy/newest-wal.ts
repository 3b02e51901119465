// Gets the WAL that a running primary has not archived yet into the archive, before recovery needs it.
import { callFeature } from '../../../client/feature-client.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { Member } from '../../../core/model/cluster.ts';
import type { Deadline } from '../../../system/deadline.ts';
import { type Instance, within } from '../../copies/instance.ts';
import { RESTORE_API } from '../api.ts';
import type { RestoreRequest } from '../request.ts';

const ARCHIVE_MS = 30_000;
/** Kornak's archive_timeout, and time to store the segment. */
const ARCHIVES_UNASKED_MS = 75_000;

/** Never rejects. If the primary must be left to archive by itself, returns when it will have done so. */
export async function askToArchive(
  local: Instance,
  primary: Member,
  request: RestoreRequest,
): Promise<Deadline | undefined> {
  const { log, scope } = local.context;
  const unasked = within(local, ARCHIVES_UNASKED_MS);
  try {
    await callFeature(local.context, primary, { ...RESTORE_API.archiveWal, budgetMs: ARCHIVE_MS });
    return undefined;
  } catch (error) {
    log.log('WARNING', `could not archive the current WAL: ${reasonOf(error)}`);
    // A member has its own cluster's WAL too. Another cluster usually has another login, and its WAL is only in the archive.
    const isOther = (request.from_cluster ?? scope) !== scope;
    return isOther && request.target.kind !== 'backup' ? unasked : undefined;
  }
}
