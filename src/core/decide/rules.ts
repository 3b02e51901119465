// Collects the rule definitions. Their priority is in rule-order.ts; the order here has no effect.
import type { Context } from './context/context.ts';
import { LIMITS } from './context/limits.ts';
import type { Rule } from './context/ruling.ts';
import { BOOTSTRAP_RULES } from './rules/bootstrap/bootstrap.ts';
import { COPY_CLUSTER_RULES } from './rules/bootstrap/copy-cluster.ts';
import { EXISTING_SLOT_RULES } from './rules/bootstrap/existing-slots.ts';
import { LOGIN_RULES, IDENTITY_RULES } from './rules/bootstrap/identity.ts';
import { CONVERSION_RULES } from './rules/bootstrap/running-server.ts';
import { BACKOFF_RULES, NEVER_LEAD_RULES, OUTAGE_RULES, RACE_RULES } from './rules/election/count.ts';
import { SPARE_REPLICA_RULES } from './rules/election/spare-replicas.ts';
import { handoverRules, VACANT_RULES } from './rules/election/vote.ts';
import { ADOPTED_RULES } from './rules/leader/adopted.ts';
import { COLLATION_GATE_RULES } from './rules/leader/collation-gate.ts';
import { LEADING_RULES } from './rules/leader/leading.ts';
import { OWN_KEY_RULES } from './rules/leader/promotion.ts';
import { REJECTED_RULES } from './rules/leader/rejected.ts';
import { FENCE_RULES } from './rules/lease/fence.ts';
import { MAKE_WAY, RESIZE_LEASE } from './rules/lease/lease-move.ts';
import { WATCHDOG_REST_RULES, WATCHDOG_RULES } from './rules/lease/watchdog.ts';
import { PAUSED_PRIMARY_RULES, PAUSED_REST_RULES } from './rules/maintenance/paused.ts';
import { RESUME_RULES, FORGET_PAUSE_RULES } from './rules/maintenance/resume.ts';
import { BEFORE_STOP_RULES } from './rules/operator/before-stop.ts';
import { OVERWRITE_RULES } from './rules/operator/overwrite.ts';
import { RESTART_REQUEST_RULES, RESTART_RULES } from './rules/operator/restart.ts';
import { RESTORE_RULES } from './rules/operator/restore.ts';
import { SHUTDOWN_RULES } from './rules/operator/shutdown.ts';
import { CANCEL_SWITCHOVER_RULES, SWITCHOVER_RULES } from './rules/operator/switchover.ts';
import { RULE_ORDER } from './rules/priority.ts';
import { REPLICA_RULES } from './rules/replica/follow.ts';
import { REINITIALIZE_RULES, HEAL_RULES } from './rules/replica/heal.ts';
import { REPAIR_RULES } from './rules/replica/repair.ts';
import { CRASH_RULES } from './rules/server/crash.ts';
import { DOWN_RULES } from './rules/server/down.ts';
import { HEALTH_RULES, UNFIT_RULES, STORAGE_RULES } from './rules/server/health.ts';
import { BUSY_RULES } from './rules/server/jobs.ts';
import { LOST_FILES_RULES } from './rules/server/lost-files.ts';
import { SILENT_RULES } from './rules/server/no-etcd.ts';
import { START_RULES } from './rules/server/slow-start.ts';
import { volumeRules } from './rules/server/volumes.ts';
import { CLUSTER_SWITCH_RULES } from './rules/standby-cluster/cluster-switch.ts';
import { DEMOTE_RULES, STANDBY_LEADER_RULES, STANDBY_UPKEEP_RULES } from './rules/standby-cluster/standby-leader.ts';
import { DOUBT_RULES } from './rules/wal/doubt.ts';
import { lostWalRules } from './rules/wal/lost-wal.ts';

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
