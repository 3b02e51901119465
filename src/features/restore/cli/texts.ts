// What `kornakctl restore` prints.
import { runLines } from '../../probe/report.ts';
import { sizeText } from '../../../core/model/units.ts';
import { localSeconds } from '../../../ctl/output/local-time.ts';
import { shellQuote } from '../../../system/shell-quote.ts';
import { type Target, targetText, utcText } from '../request.ts';
import type { Inspection, LastSwitch, RestoreOutcome, RestorePlan, RestoreStatus } from '../status.ts';

export type Row = readonly [label: string, text: string | false];

export function rows(all: readonly Row[]): readonly string[] {
  return all.flatMap(([label, text]) => (text === false ? [] : [`  ${`${label}:`.padEnd(11)}${text}`]));
}

/** Follows a time in UTC. Empty if the local time is the same. */
function localText(iso: string): string {
  if (new Date(iso).getTimezoneOffset() === 0) return '';
  const { timeZone } = Intl.DateTimeFormat().resolvedOptions();
  return `, ${localSeconds(new Date(iso))}${/\.\d*[1-9]\d*/.exec(iso)?.[0] ?? ''} local time (${timeZone})`;
}

function fullTarget(target: Target): string {
  return target.kind === 'time' ? `${targetText(target)}${localText(target.value)}` : targetText(target);
}

const TITLES: Readonly<Record<RestorePlan['mode'], (plan: RestorePlan) => string>> = {
  in_place: ({ cluster, member }) => `Restore cluster ${cluster} in place, on ${member}`,
  new_cluster: ({ cluster, member }) => `Restore as the new cluster ${cluster}, on ${member}`,
  inspect: ({ cluster, member }) => `Open a read-only copy on ${member}; cluster ${cluster} keeps running`,
};

export function planLines(plan: RestorePlan, isExclusive: boolean): readonly string[] {
  const { replaces, notes } = plan;
  const others = replaces.filter((name) => name !== plan.member).join(', ');
  return [
    TITLES[plan.mode](plan),
    ...rows([
      ...sourceRows(plan, isExclusive),
      ['Discards', discardText(plan)],
      ...oldDataRows(plan),
      ['Replicas', others !== '' && `${others} will be rewound or cloned`],
      ['Downtime', replaces.length > 0 && 'starts only after the copy has reached the target'],
      ...notes.map((note): Row => ['Note', note]),
    ]),
  ];
}

export function sourceRows(plan: RestorePlan, isExclusive: boolean): readonly Row[] {
  const { target, timeline, backup, wal } = plan;
  const finished = Date.parse(backup.finished_at) > 0 ? `, finished ${utcText(backup.finished_at)}` : '';
  const completeness = wal.gap === null ? 'complete' : `then a gap at ${wal.gap}`;
  return [
    ['Target', `${isExclusive ? 'just before ' : ''}${fullTarget(target)}, on timeline ${timeline}`],
    ['Source', plan.source],
    ['Backup', `${backup.label}, ${sizeText(backup.bytes)}${finished}`],
    ['WAL', `${wal.first} to ${wal.last}, ${completeness}`],
  ];
}

function oldDataRows({ overwrites, replaces, member, data_dir: dataDir }: RestorePlan): readonly Row[] {
  if (overwrites !== true)
    return [['Keeps', replaces.length > 0 && `the current data of ${member}, in ${dataDir}.before-restore-ID`]];
  return [
    ['Deletes', `the data of ${member} first; if the restore fails, ${member} is cloned again`],
    ['Keeps', 'the data of the other members until the restore has succeeded; after that, --undo is not possible'],
  ];
}

function discardText({ mode, target, replaces, cluster, discarded_wal_bytes: bytes }: RestorePlan): string {
  if (replaces.length === 0) return 'nothing';
  if (mode === 'new_cluster') return `all data that ${cluster} has now`;
  if (target.kind === 'latest') return 'any commit whose WAL is neither archived nor on the restoring member';
  const size = bytes === null ? '' : ` (up to ${sizeText(bytes)} of WAL so far)`;
  return `every commit after the target, in all databases${size}`;
}

export function undoLines({ undo, last, unfinished }: RestoreStatus, member: string): readonly string[] {
  if (undo !== 'switch_back' || last === null)
    return [`Abort restore ${unfinished?.id ?? `on ${member}`}; the cluster keeps its current data`];
  return [
    `Undo restore ${last.id}, on ${member}`,
    ...rows([
      ['Returns', `to the data in ${last.kept}`],
      ['Discards', `every commit since ${utcText(last.at)}${localText(last.at)}`],
      ['Keeps', `the current data of ${member} in a directory beside it`],
      ['Reaches', reachText(last, member)],
      ['Replicas', 'are rebuilt; commits have one copy until a standby streams'],
    ]),
  ];
}

function reachText({ leader_position: position }: LastSwitch, member: string): string {
  if (!position)
    return `an unverified position: if ${member} was a replica, commits that are not in the archive may be missing`;
  const place = `${position.lsn} on timeline ${position.timeline}`;
  return position.is_final
    ? `${place}, where ${position.member} stopped; otherwise nothing is changed`
    : `at least ${place}; ${position.member} did not stop cleanly, and may have had later commits`;
}

export function outcomeLines(cluster: string, result: RestoreOutcome): readonly string[] {
  const { outcome, member, timeline, stopped, kept, notes = [], probe, probe_error: probeError } = result;
  if (timeline === null) return [`The restore was undone. The data of ${cluster} was not changed.`];
  const done = outcome === 'restored' ? `Restored ${cluster}; recovery stopped ${stopped}.` : 'The restore was undone.';
  return [
    done,
    `${member} is the primary on timeline ${timeline}, and all running replicas follow it. Take a new backup now.`,
    ...(result.kept_passwords === undefined
      ? [
          'Users have the passwords that they had in this data. Set any that changed since with "kornakctl user password".',
        ]
      : []),
    ...(kept === null
      ? []
      : [
          `The replaced data is in ${kept} on ${member}. "kornakctl restore --undo" returns to it until you delete it.`,
        ]),
    ...notes,
    ...(probe === undefined ? [] : runLines(probe)),
    ...(probeError === undefined
      ? []
      : [`Warning: no endpoint was tried: ${probeError}. Run "kornakctl probe --repair".`]),
  ];
}

export function inspectionLines(inspection: Inspection): readonly string[] {
  const { member, stopped, port, user, account, tls, socket_dir: socketDir } = inspection;
  const forUsers =
    tls === true
      ? `Users of the cluster connect on ${member}, with their own passwords: psql -h 127.0.0.1 -p ${port} -U USER -d DATABASE`
      : `It also listens on 127.0.0.1:${port}, for the users that pg_hba.conf allows without TLS.`;
  return [
    `The copy is open read-only; recovery stopped ${stopped}.`,
    ...(inspection.notes ?? []),
    `Connect on ${member} with: kornakctl psql --inspection`,
    `Other programs connect like this: sudo -u ${shellQuote(account)} psql -h ${shellQuote(socketDir)} -p ${port} -U ${shellQuote(user)} -d postgres`,
    inspection.admits_users === false
      ? 'Only the superuser can log in, because the primary could not be asked who has access now.'
      : forUsers,
    'To bring a table back, use "kornakctl restore --table" with the same target; see docs/backup/undo-a-mistake.md.',
    'Remove it with: kornakctl restore --end-inspection',
  ];
}
