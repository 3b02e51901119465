import type { FeatureContext, LocalMember } from '../../feature.ts';
import { memberEtcdProbe } from '../etcd/etcd-probe.ts';
import { diagnose } from './diagnose.ts';
import { gatherEvidence } from './gather.ts';
import type { DoctorReport } from './report.ts';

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
