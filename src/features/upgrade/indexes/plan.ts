// The part of the plan that concerns how the new version sorts and searches text.
import { statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { sizeText } from '../../../core/model/units.ts';
import { UPGRADE_ERRORS } from '../../../errors/features/upgrade.ts';
import type { Problem } from '../../../errors/problem.ts';
import type { Instance } from '../../copies/instance.ts';
import type { Facts } from '../check/facts.ts';
import type { MemberReport, UpgradePlan, UpgradeRequest } from '../protocol.ts';
import type { Affected, TextChanges } from '../../../postgres/jobs/collations/affected.ts';
import { textChanges } from './changes.ts';
import { findAffected, memberSessions } from './rebuild.ts';
import { indexWarnings } from './report.ts';
import { rebuildOrder, totalBytes } from '../../../postgres/jobs/collations/reindex.ts';

interface IndexPlan extends Pick<UpgradePlan, 'problems' | 'warnings' | 'affected'> {
  readonly changes?: TextChanges;
}

const SQL_MS = 600_000;
/** The plan must fit in one response. */
const LISTED_MAX = 5_000;

/** Empty if the new version could not be tried on the primary, which is a problem of its own. */
export async function planIndexes(
  local: Instance,
  request: UpgradeRequest,
  facts: Facts,
  own: MemberReport | undefined,
): Promise<IndexPlan> {
  if (own?.text === undefined) return { problems: [], warnings: [] };
  const changes = textChanges({ from: local.binaries.majorVersion, to: request.to }, facts.text, own.text);
  const affected = await findAffected(memberSessions(local, SQL_MS), changes);
  const isOffline = request.reindex_first === true;
  return {
    changes,
    affected: affected.slice(0, LISTED_MAX),
    warnings: indexWarnings(affected, isOffline),
    problems: isOffline ? await spaceProblems(local, rebuildOrder(affected, true)) : [],
  };
}

/** One index exists twice at a time. Before the start, neither a replica nor the archive takes any WAL. */
async function spaceProblems(
  { dataDir, context }: Instance,
  indexes: readonly Affected[],
): Promise<readonly Problem[]> {
  const largest = indexes.reduce((max, { bytes }) => Math.max(max, bytes), 0);
  const dir = join(dataDir, 'pg_wal');
  const needed = largest + totalBytes(indexes);
  const { bavail, bsize } = await statfs(dir);
  if (bavail * bsize >= needed) return [];
  const reason = `${dir} has ${sizeText(bavail * bsize)} free, and rebuilding the indexes needs ${sizeText(needed)}`;
  return [
    UPGRADE_ERRORS.layout({ member: context.name, reason, remedy: 'free some space, or leave out --reindex-first' }),
  ];
}
