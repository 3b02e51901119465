// The part of the plan that concerns how the new version sorts and searches text.
import { statfs } from 'node:fs/promises';
import { join } from 'node:path';
import type { Affected, TextChanges } from '../../../postgres/jobs/collations/affected.ts';
import { rebuildOrder } from '../../../postgres/jobs/collations/reindex.ts';
import type { Instance } from '../../copies/instance.ts';
import type { Facts } from '../check/facts.ts';
import type { MemberReport } from '../protocol.ts';
import { textChanges } from './changes.ts';
import { readSizes } from './estimate.ts';
import { findAffected, memberSessions } from './rebuild.ts';
import { type IndexFindings, type IndexReview, reviewIndexes } from './review.ts';

interface IndexPlan extends IndexReview {
  readonly changes?: TextChanges;
  readonly affected?: readonly Affected[];
}

const SQL_MS = 600_000;
/** The plan must fit in one response. */
const LISTED_MAX = 5_000;

/** Empty if the new version could not be tried on the primary, which is a problem of its own. */
export async function planIndexes(
  local: Instance,
  known: Pick<IndexFindings, 'request' | 'stopMs' | 'limitMs'>,
  facts: Facts,
  own: MemberReport | undefined,
): Promise<IndexPlan> {
  if (own?.text === undefined) return { problems: [], warnings: [], reindexMs: undefined };
  const { request } = known;
  const changes = textChanges({ from: local.binaries.majorVersion, to: request.to }, facts.text, own.text);
  const connect = memberSessions(local, SQL_MS);
  const affected = await findAffected(connect, changes);
  const sizes = request.reindex_later === true ? [] : await readSizes(connect, rebuildOrder(affected, true));
  const dir = join(local.dataDir, 'pg_wal');
  const { bavail, bsize } = await statfs(dir);
  const wal = { member: local.context.name, dir, freeBytes: bavail * bsize };
  return { changes, affected: affected.slice(0, LISTED_MAX), ...reviewIndexes({ ...known, affected, sizes, wal }) };
}
