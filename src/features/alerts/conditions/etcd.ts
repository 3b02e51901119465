import { quotaAdvice, withoutEtcdAdvice } from '../../monitor/doctor/checks/etcd.ts';
import { type EtcdHealth, quotaUsed } from '../../monitor/etcd/etcd-health.ts';
import { type Conditions, type Symptoms, wholeCluster } from './condition.ts';

export const ETCD_CONDITIONS = {
  etcd_unreachable: {
    title: 'etcd unreachable',
    severity: 'critical',
    about: 'cluster',
    hint: 'restore the etcd quorum; no failover is possible without it',
    isNeverHeld: true,
    detect: wholeCluster(({ withoutEtcd }) =>
      withoutEtcd?.map((name) => ({
        summary: `${name} cannot reach etcd`,
        advice: (evidence) => withoutEtcdAdvice(name, evidence),
      })),
    ),
  },
  etcd_quota: {
    title: 'etcd near its quota',
    severity: 'warning',
    about: 'cluster',
    hint: 'compact and defragment etcd; "kornakctl doctor" prints the commands',
    isNeverHeld: true,
    detect: wholeCluster(({ etcd }, limits) => etcd && quota(etcd, limits.etcdQuotaPercent)),
  },
} satisfies Conditions;

function quota(etcd: EtcdHealth, percentMax: number): Symptoms {
  const used = quotaUsed(etcd);
  const percent = Math.floor(100 * (used ?? 0));
  const advice = () => quotaAdvice(etcd, percent);
  if (etcd.alarms.includes('NOSPACE'))
    return [{ summary: 'etcd has exceeded its quota and refuses writes (alarm NOSPACE)', advice }];
  if (used === undefined) return undefined;
  return percent >= percentMax ? [{ summary: `etcd uses ${percent}% of its quota`, advice }] : [];
}
