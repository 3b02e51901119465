// What `kornakctl upgrade` prints.
import { durationText } from '../../../core/model/units.ts';
import type { MemberPlan, UpgradeOutcome, UpgradePlan } from '../protocol.ts';

const ACTIONS: Readonly<Record<MemberPlan['action'], string>> = {
  upgrade: 'primary, upgraded with pg_upgrade --link',
  link: 'replica, upgraded in place',
  clone: 'replica, cloned afterwards',
  keep: 'replica, kept stopped on the old version',
};

function memberLine({ name, action, reason }: MemberPlan): string {
  return `  ${name}: ${ACTIONS[action]}${reason === undefined ? '' : ` (${reason})`}`;
}

/** A list has one indented line for each entry. Any other line break is escaped when it is printed. */
function linesOf(text: string): readonly string[] {
  return text.split(/\n(?= {2})/);
}

export function planLines(cluster: string, plan: UpgradePlan): readonly string[] {
  const { from, to, members, expected_wait_ms: waitMs, reindex_ms: reindexMs, warnings } = plan;
  return [
    `Upgrade cluster ${cluster} from PostgreSQL ${from} to ${to}. All checks passed.`,
    ...members.map(memberLine),
    waitMs === null
      ? 'The cluster stops while pg_upgrade runs. Use --rehearse to learn for how long.'
      : `The cluster stops for about ${durationText(waitMs)}, going by the last rehearsal.`,
    ...(reindexMs === undefined
      ? []
      : [
          `${waitMs === null ? 'It stays stopped for' : 'That includes'} roughly ${durationText(reindexMs)} to rebuild indexes, going by their sizes.`,
        ]),
    plan.holds_clients
      ? "PgBouncer's clients wait meanwhile. Other connections are closed."
      : 'All connections are closed, because no PgBouncer is registered.',
    ...(members.some(({ action }) => action === 'keep')
      ? []
      : ['Without --keep, only a backup leads back once the new version has started.']),
    ...warnings.flatMap((warning) => linesOf(`Warning: ${warning}`)),
  ];
}

export function outcomeLines(cluster: string, result: UpgradeOutcome): readonly string[] {
  const { outcome, version, members = [], stopped_ms: stoppedMs, pg_upgrade_ms: pgUpgradeMs = 0, notes } = result;
  return [
    `Cluster ${cluster} runs PostgreSQL ${version}${outcome === 'undone' ? ' again' : ''}.`,
    ...members.filter(({ action }) => action === 'clone' || action === 'keep').map(memberLine),
    ...(stoppedMs === undefined
      ? []
      : [`It was stopped for ${durationText(stoppedMs)}, of which pg_upgrade took ${durationText(pgUpgradeMs)}.`]),
    ...notes.flatMap(linesOf),
    ...(outcome === 'finished' || (result.failed_steps ?? []).length > 0
      ? []
      : ['When you have checked your applications, run "kornakctl upgrade --finish" to remove the old files.']),
  ];
}
