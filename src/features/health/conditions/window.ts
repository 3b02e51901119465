// The outcome of the maintenance window.
import { rebootDeadlineMs, unfinishedTurn, withReboots } from '../../../core/operations/host-update.ts';
import { type Conditions, eachServer, type Symptoms, wholeCluster } from '../condition.ts';
import type { MemberFacts } from '../facts/member-facts.ts';
import { ctl, sentence } from '../fixes.ts';
import type { Snapshot } from '../snapshot.ts';

const MISSED_MIN = 2;
const SUMMARY_SHOWN_S = 900;

export const WINDOW_CONDITIONS = {
  update_stopped: {
    title: 'automatic update stopped',
    severity: 'critical',
    about: 'cluster',
    isNeverHeld: true,
    hint: 'repair that node, and run "kornakctl setup window --resume" there. If it is lost or replaced, run "kornakctl operations cancel ID --abandon". If a new version is the cause, first run "apt-mark hold" for it on the other nodes',
    detect: wholeCluster(stoppedTurn),
  },
  window_skipped: {
    title: 'maintenance window skipped',
    severity: 'warning',
    about: 'member',
    hint: 'remove the cause before the next window. To update now, run "kornakctl setup update cluster.yml --all"',
    detect: eachServer(skippedWindows),
  },
  updates_installed: {
    title: 'updates installed',
    severity: 'info',
    about: 'cluster',
    isSentOnce: true,
    hint: 'nothing needs to be done; "kornakctl setup window" on a node shows the details',
    detect: wholeCluster(({ members }) => {
      const facts = members.flatMap((member) => member.facts ?? []);
      const last = facts
        .flatMap(({ updates }) => updates?.window?.summary ?? [])
        .find(({ seconds }) => Math.abs(seconds) < SUMMARY_SHOWN_S);
      if (last === undefined) return facts.length === 0 ? undefined : [];
      return [{ summary: last.text, event: `window/${last.round}` }];
    }),
  },
} satisfies Conditions;

function stoppedTurn({ view, operations, nowMs, cluster }: Snapshot): Symptoms {
  if (view === undefined || operations === undefined) return undefined;
  const turn = unfinishedTurn(withReboots(operations, nowMs));
  if (turn === undefined || turn.state === 'running') return [];
  const summary = Number.isNaN(rebootDeadlineMs(turn))
    ? `the automatic update of ${turn.detail} has stopped: ${turn.problem?.message ?? turn.state}`
    : `${turn.detail} has not come back from the reboot for its automatic update`;
  const commands = [ctl('operations', 'show', turn.id, '--cluster', cluster)];
  return [
    { topic: turn.id, summary: `${summary} (operation ${turn.id})`, fix: sentence(turn.recovery ?? ''), commands },
  ];
}

function skippedWindows({ member, updates }: MemberFacts): Symptoms {
  const { missed = 0, would_lose: wouldLose = false, reason } = updates?.window ?? {};
  if (missed < MISSED_MIN && !wouldLose) return updates && [];
  const windows = missed < MISSED_MIN ? 'the last maintenance window' : `the last ${missed} maintenance windows`;
  return [
    {
      summary: `${windows} did not bring ${member} up to date: ${reason ?? 'kornak-update.timer has not run'}`,
      commands: [ctl('setup', 'window')],
    },
  ];
}
