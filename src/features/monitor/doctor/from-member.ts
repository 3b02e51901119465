import type { FeatureContext, LocalMember } from '../../feature.ts';
import { etcdQuorum } from '../../health/conditions/etcd.ts';
import { siteReport } from '../../health/conditions/sites.ts';
import { memberEtcdProbe } from '../../health/etcd/etcd-probe.ts';
import { sharedSettings } from '../../health/shared-settings.ts';
import { membersFrom } from '../../health/snapshot.ts';
import { diagnose } from './diagnose.ts';
import { gatherSnapshot } from './gather.ts';
import type { DoctorReport } from './report.ts';

const ETCD_MS = 3_000;

/** Doctor's answer about the sites and etcd's quorum. It needs only etcd, so it can be asked often. */
export async function sitesFromMember(
  { scope, dcs, clock }: Pick<FeatureContext, 'scope' | 'dcs' | 'clock'>,
  member: LocalMember,
): Promise<Pick<DoctorReport, 'sites' | 'etcd'>> {
  const { view } = await dcs.read(scope);
  const probe = await memberEtcdProbe(member.config(), clock);
  const etcd = await probe.health(ETCD_MS).finally(() => probe.close());
  const snapshot = {
    cluster: scope,
    nowMs: Date.now(),
    limits: sharedSettings(view),
    members: membersFrom(view, []),
    view,
    etcd,
  };
  return { sites: siteReport(snapshot), etcd: etcdQuorum(snapshot) };
}

/** Runs doctor inside a feature host, with the member's own access to etcd and to the other members. */
export async function diagnoseFromMember(
  context: Pick<FeatureContext, 'scope' | 'dcs' | 'callApi' | 'clock'>,
  member: LocalMember,
): Promise<DoctorReport> {
  const config = member.config();
  const etcd = await memberEtcdProbe(config, context.clock);
  const access = { dcs: context.dcs, callApi: context.callApi, ownApiUrl: config.restapi.apiUrl, etcd };
  return diagnose((await gatherSnapshot(context.scope, access)).snapshot);
}
