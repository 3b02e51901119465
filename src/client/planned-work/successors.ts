// Which members can take the place of one that planned work stops. It does no I/O.
import { requiredStandbys } from '../../core/explain/required-standbys.ts';
import { needsStandby } from '../../core/model/alone.ts';
import { isDamaged, isWorseThan } from '../../core/model/fitness.ts';
import { allowsSite, sitePolicyOf } from '../../core/model/sites.ts';
import { isNeverSync } from '../../core/model/sync-tags.ts';
import { canTakeOver } from '../members/roles.ts';
import { type AskedMember, type ClusterFacts, configOf, lockHolder } from './facts.ts';
import { hasFinding } from './findings.ts';

/** The replicas that can take over once they follow the leader. */
export function promotable(facts: ClusterFacts): readonly AskedMember[] {
  const leader = lockHolder(facts);
  const config = configOf(facts);
  return facts.members.filter(
    ({ name, data, status }) =>
      name !== leader?.name &&
      canTakeOver({ ...data, watchdogFailed: status?.watchdogFailed }, config, leader?.data.site),
  );
}

/** Whether the member has damaged pages. Doctor can find them before the member has published its concern. */
export function hasDamage({ name, data }: AskedMember, facts: ClusterFacts): boolean {
  return isDamaged(data) || hasFinding(facts, 'checksum_failure', name);
}

/** The replicas that planned work may promote: none that is worse than the leader, and one with a nearly full disk only if it must. */
export function successorsOf(facts: ClusterFacts): readonly AskedMember[] {
  const leader = lockHolder(facts);
  const isLeaderDamaged = leader !== undefined && hasDamage(leader, facts);
  const sound = promotable(facts).filter(
    (member) => !isWorseThan(member.data, leader?.data) && (!hasDamage(member, facts) || isLeaderDamaged),
  );
  const best = sound.filter((member) => !hasDamage(member, facts) && !hasFinding(facts, 'disk_full', member.name));
  return best.length > 0 ? best : sound;
}

/** Why even a healthy cluster accepts no writes while this member is down. `standbyNames` is the primary's setting. */
export function downtimeWithout(name: string, facts: ClusterFacts, standbyNames = ''): string | undefined {
  const leader = lockHolder(facts);
  const primaries = leader === undefined || leader.name === name ? successorsOf(facts) : [leader];
  if (primaries.length === 0) return 'it is the primary, and no replica can be promoted';
  const config = configOf(facts);
  const { synchronousMode, synchronousCrossSite } = config;
  const isShort = (primary: AskedMember): boolean => {
    const others = facts.members.filter((member) => member !== primary && member.name !== name);
    if (synchronousMode === 'off') {
      // The setting is the user's then, and nothing shortens it when a standby stops.
      const { count, names } = requiredStandbys(standbyNames, facts.members);
      return others.filter((member) => names.includes(member.name)).length < count;
    }
    const policy = sitePolicyOf(synchronousCrossSite, primary.data.site);
    const isEligible = ({ data }: AskedMember): boolean =>
      !isNeverSync(data.tags) && data.kornak?.unfit === undefined && allowsSite(policy, data.site);
    return needsStandby(config) && !others.some(isEligible);
  };
  return primaries.some(isShort) ? 'commits would wait for a synchronous standby' : undefined;
}
