// What would go wrong at the next start of this member's PostgreSQL or machine.
import { isDeepStrictEqual } from 'node:util';
import type { LocalConfig } from '../../../config/local-config.ts';
import { olderRegistrations } from '../../../postgres/access/conf/debian-clusters.ts';
import { directoryVersion } from '../../../postgres/access/data/data-directory.ts';
import { ownUnit } from '../../../system/own-unit.ts';
import type { FeatureContext, LocalMember } from '../../feature.ts';
import { jsonRows, selectRow } from '../../query.ts';
import { fromDisk } from './from-disk.ts';
import type { HbaFacts, Inspection } from './inspection.ts';
import { otherServices, servicePlaces } from './other-services.ts';

export interface StartupFacts extends Pick<Inspection, 'config_file' | 'hba' | 'older_debian_clusters'> {
  readonly other_services: Inspection['other_services'] | undefined;
}

type Context = Pick<FeatureContext, 'cluster'>;
type HbaRow = Omit<HbaFacts, 'source'> & { readonly is_replica: boolean };

const SQL_MS = 2_500;
const HBA = `select current_setting('hba_file') as file, pg_is_in_recovery() as is_replica, ${jsonRows(`
  select line_number as line, type, database as databases, user_name as users, address, netmask, auth_method as method, error
  from pg_hba_file_rules`)} as rules`;

/** A part that cannot be read is null or undefined. */
export async function startupFacts(context: Context, member: LocalMember): Promise<StartupFacts> {
  const [hba, services, older] = await Promise.all([
    member.sql({ timeoutMs: SQL_MS }, (query) => selectRow<HbaRow>(query, HBA)).catch(() => null),
    fromDisk('other services', () => otherServices(member.dataDir, servicePlaces(process.env, ownUnit()))),
    fromDisk('older Debian clusters', () => olderClusters(member)),
  ]);
  return {
    config_file: member.configPaths[0] ?? "the agent's environment",
    hba: hba && { file: hba.file, rules: hba.rules, source: hbaSource(context, member.config(), hba.is_replica) },
    other_services: services,
    older_debian_clusters: older,
  };
}

function hbaSource(context: Context, { postgresql }: LocalConfig, isReplica: boolean): HbaFacts['source'] {
  const lines = postgresql.byRole[isReplica ? 'replica' : 'primary'].pgHba ?? postgresql.pgHba ?? [];
  if (lines.length === 0) return 'file';
  return isDeepStrictEqual(lines, context.cluster().view?.config.value?.pgHba) ? 'cluster' : 'member';
}

async function olderClusters(member: LocalMember): Promise<Inspection['older_debian_clusters']> {
  const { dataDir } = member;
  const found = await olderRegistrations(
    { ...member.config().postgresql, dataDir },
    (await directoryVersion(dataDir)) ?? 0,
  );
  return found.map((each) => ({ ...each, data_dir: dataDir }));
}
