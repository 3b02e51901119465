// Collects the rule definitions. Their priority is in rule-order.ts; the order here has no effect.
import type { Context, Rule } from './context.ts';
import { LIMITS } from './limits.ts';
import { RULE_ORDER } from './rule-order.ts';
import { ADOPTED_RULES } from './bootstrap/rules-adopted.ts';
import { BOOTSTRAP_RULES } from './bootstrap/rules-bootstrap.ts';
import { COPY_CLUSTER_RULES } from './bootstrap/rules-copy-cluster.ts';
import { LOGIN_RULES, IDENTITY_RULES } from './bootstrap/rules-identity.ts';
import { EXISTING_SLOT_RULES } from './slots/rules-existing-slots.ts';
import { handoverRules } from './failover/rules-handover.ts';
import { CRASH_RULES } from './failover/rules-crash.ts';
import { BACKOFF_RULES, NEVER_LEAD_RULES, OUTAGE_RULES, RACE_RULES } from './failover/rules-race.ts';
import { VACANT_RULES } from './failover/rules-vacant.ts';
import { LEADING_RULES } from './leader/rules-leading.ts';
import { FENCE_RULES } from './lease/rules-fence.ts';
import { COLLATION_GATE_RULES } from './lease/rules-collation-gate.ts';
import { OWN_KEY_RULES } from './lease/rules-own-key.ts';
import { MAKE_WAY, RESIZE_LEASE } from './lease/rules-upgrade.ts';
import { WATCHDOG_REST_RULES, WATCHDOG_RULES } from './lease/rules-watchdog.ts';
import { PAUSED_PRIMARY_RULES, PAUSED_REST_RULES } from './operator/rules-paused.ts';
import { OVERWRITE_RULES } from './operator/rules-overwrite.ts';
import { RESTORE_RULES } from './operator/rules-restore.ts';
import { RESUME_RULES, FORGET_PAUSE_RULES } from './operator/rules-resume.ts';
import { CANCEL_SWITCHOVER_RULES, SWITCHOVER_RULES } from './operator/rules-switchover.ts';
import { REINITIALIZE_RULES, HEAL_RULES } from './replica/rules-heal.ts';
import { REPAIR_RULES } from './replica/rules-repair.ts';
import { REPLICA_RULES } from './replica/rules-replica.ts';
import { BEFORE_STOP_RULES } from './server/rules-before-stop.ts';
import { BUSY_RULES } from './server/rules-busy.ts';
import { DOWN_RULES } from './server/rules-down.ts';
import { HEALTH_RULES, UNFIT_RULES, STORAGE_RULES } from './server/rules-health.ts';
import { LOST_FILES_RULES } from './server/rules-lost-files.ts';
import { RESTART_REQUEST_RULES, RESTART_RULES } from './server/rules-restart.ts';
import { SHUTDOWN_RULES } from './server/rules-shutdown.ts';
import { SILENT_RULES } from './server/rules-silent.ts';
import { START_RULES } from './server/rules-start.ts';
import { CONVERSION_RULES } from './standby-cluster/rules-conversion.ts';
import { DEMOTE_RULES, STANDBY_LEADER_RULES, STANDBY_UPKEEP_RULES } from './standby-cluster/rules-standby-cluster.ts';
import { CLUSTER_SWITCH_RULES } from './standby-cluster/rules-cluster-switch.ts';
import { lostWalRules } from './wal/rules-lost-wal.ts';
import { DOUBT_RULES } from './wal/rules-doubt.ts';
import { volumeRules } from './server/rules-volumes.ts';
import { SPARE_REPLICA_RULES } from './failover/rules-spare-replicas.ts';
import { REJECTED_RULES } from './leader/rules-rejected.ts';

/** In practice no rule applies only while PostgreSQL runs and cannot be queried. */
function waitingFor({ obs: { postgres } }: Context): string {
  if (postgres.sql.kind === 'seen') return 'PostgreSQL is running; waiting for a change in the cluster';
  if (postgres.starting) return 'waiting for PostgreSQL to accept connections';
  return postgres.loginRefused ?? `cannot query PostgreSQL: ${postgres.sql.why}`;
}

export const FALLBACK: Rule = {
  id: 'Z90',
  title: 'wait for the next event',
  match: (ctx) => {
    const { sql, starting } = ctx.obs.postgres;
    const level = sql.kind === 'seen' || starting ? 'DEBUG' : undefined;
    return { why: waitingFor(ctx), level, wakeInMs: LIMITS.primaryQuietMs };
  },
};

function rulesAfter(id: Rule['id']): readonly Rule[] {
  return RULES.slice(RULE_ORDER.indexOf(id) + 1);
}

const DEFINED: readonly Rule[] = [
  ADOPTED_RULES,
  BOOTSTRAP_RULES,
  COPY_CLUSTER_RULES,
  LOGIN_RULES,
  IDENTITY_RULES,
  EXISTING_SLOT_RULES,
  CRASH_RULES,
  BACKOFF_RULES,
  NEVER_LEAD_RULES,
  OUTAGE_RULES,
  RACE_RULES,
  VACANT_RULES,
  SPARE_REPLICA_RULES,
  handoverRules(rulesAfter),
  lostWalRules(rulesAfter),
  DOUBT_RULES,
  LEADING_RULES,
  FENCE_RULES,
  OWN_KEY_RULES,
  COLLATION_GATE_RULES,
  MAKE_WAY,
  RESIZE_LEASE,
  WATCHDOG_REST_RULES,
  WATCHDOG_RULES,
  PAUSED_PRIMARY_RULES,
  PAUSED_REST_RULES,
  RESTORE_RULES,
  OVERWRITE_RULES,
  RESUME_RULES,
  FORGET_PAUSE_RULES,
  CANCEL_SWITCHOVER_RULES,
  SWITCHOVER_RULES,
  REINITIALIZE_RULES,
  HEAL_RULES,
  REPAIR_RULES,
  REPLICA_RULES,
  BEFORE_STOP_RULES,
  BUSY_RULES,
  DOWN_RULES,
  HEALTH_RULES,
  LOST_FILES_RULES,
  UNFIT_RULES,
  STORAGE_RULES,
  volumeRules(rulesAfter),
  RESTART_REQUEST_RULES,
  RESTART_RULES,
  SHUTDOWN_RULES,
  SILENT_RULES,
  REJECTED_RULES,
  START_RULES,
  CONVERSION_RULES,
  CLUSTER_SWITCH_RULES,
  DEMOTE_RULES,
  STANDBY_LEADER_RULES,
  STANDBY_UPKEEP_RULES,
  FALLBACK,
].flat();

/** Sorts rules by priority. Throws unless every rule is defined once and listed once. */
export function inOrder(defined: readonly Rule[], order: readonly string[]): readonly Rule[] {
  const ids: readonly string[] = defined.map(({ id }) => id);
  const isOnce = (list: readonly string[], id: string): boolean => list.filter((other) => other === id).length === 1;
  const wrong = [...new Set([...ids, ...order])].filter((id) => !isOnce(ids, id) || !isOnce(order, id));
  if (wrong.length > 0)
    throw new Error(`each rule must be defined once and listed once in RULE_ORDER: ${wrong.join(', ')}`);
  return defined.toSorted((a, b) => order.indexOf(a.id) - order.indexOf(b.id));
}

/** Every rule, highest priority first. */
export const RULES: readonly Rule[] = inOrder(DEFINED, RULE_ORDER);
