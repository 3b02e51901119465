import type { FeatureContext, LocalMember } from '../../feature.ts';
import { memberEtcdProbe } from '../etcd/etcd-probe.ts';
import { siteReport } from './checks/sites.ts';
import { diagnose } from './diagnose.ts';
import { gatherEvidence } from './gather.ts';
import type { DoctorReport } from './report.ts';

const ETCD_MS = 3_000;

/** Doctor's answer about the sites. It needs only etcd, so it can be asked often. */
export async function sitesFromMember(
  { scope, dcs, clock }: Pick<FeatureContext, 'scope' | 'dcs' | 'clock'>,
  member: LocalMember,
): Promise<Pick<DoctorReport, 'sites'>> {
  const { view } = await dcs.read(scope);
  const probe = await memberEtcdProbe(member.config(), clock);
  const etcd = await probe.health(ETCD_MS).finally(() => probe.close());
  return { sites: siteReport({ view, etcd }) };
}

/** Runs doctor inside a feature host, with the member's own access to etcd and to the other members. */
export async function diagnoseFromMember(
  context: Pick<FeatureContext, 'scope' | 'dcs' | 'callApi' | 'clock'>,
  member: LocalMember,
): Promise<DoctorReport> {
  const config = member.config();
  const etcd = await memberEtcdProbe(config, context.clock);
  const access = { dcs: context.dcs, callApi: context.callApi, ownApiUrl: config.restapi.apiUrl, etcd };
  return diagnose((await gatherEvidence(context.scope, access)).evidence);
}
