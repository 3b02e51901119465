import { durationText, sizeText } from '../../../src/core/model/units.ts';
import { ActionButton } from '../actions/dialog.tsx';
import { Card, Empty, Facts, Table, WhenLoaded } from '../components/layout.tsx';
import { RestoreTimeline } from '../components/restore-timeline.tsx';
import { FailureNotice, Notice, Status } from '../components/status.tsx';
import { ago, dateTime, sentence } from '../format.ts';
import type { PageProps } from '../live.ts';
import type { Backups } from '../protocol.ts';

const TYPES: Readonly<Record<string, string>> = { full: 'Full', diff: 'Differential', incr: 'Incremental' };
const FLAWS: Readonly<Record<string, string>> = {
  missing_wal: 'WAL is missing',
  damaged: 'Damaged',
  page_errors: 'Checksum errors',
  other_timeline: 'On another timeline',
};
const BACKUP_COLUMNS = [
  { title: 'Finished' },
  { title: 'Type' },
  { title: 'State' },
  { title: 'Label' },
  { title: 'Duration', class: 'number' },
  { title: 'Database size', class: 'number' },
  { title: 'Stored', class: 'number' },
];
const DRILL_COLUMNS = [
  { title: 'Finished' },
  { title: 'Result' },
  { title: 'Details', class: 'wrap' },
  { title: 'Duration', class: 'number' },
];

export function BackupsPage({ live }: PageProps) {
  const report = live.reports?.backups;
  if (report?.state === 'off')
    return (
      <Card title="Backups">
        <Empty title="Backups are not configured">
          <p>
            Replicas do not protect against a deleted table. Name a directory that all members share, and Kornak sets up
            pgBackRest, WAL archiving and a schedule:
          </p>
          <pre>kornakctl edit-config --set kornak.backup.repository.path=/mnt/backups</pre>
        </Empty>
      </Card>
    );
  return <WhenLoaded data={report ?? {}}>{(backups) => <Repository backups={backups} now={live.now} />}</WhenLoaded>;
}

function Repository({ backups: all, now }: { readonly backups: Backups; readonly now: number }) {
  const { repository, backups, drills, gaps, problems } = all;
  const button = (
    <ActionButton action={{ kind: 'backup', type: 'full' }} title="Create a full backup" verb="Back up">
      Back up now…
    </ActionButton>
  );
  return (
    <div class="page">
      {problems.map((problem) => (
        <FailureNotice failure={problem} level="warning" />
      ))}
      {gaps.map(({ from, to, text }) => (
        <Notice level="warning" title={`The time from ${dateTime(from)} to ${dateTime(to)} cannot be restored.`}>
          {sentence(text)}
        </Notice>
      ))}
      <Summary backups={all} now={now} />
      <Card
        title="Restorable range"
        aside={
          <>
            <span>{repository}</span>
            {button}
          </>
        }
      >
        {backups.length === 0 ? (
          <Empty title="Nothing can be restored yet">The range begins when the first backup has finished.</Empty>
        ) : (
          <RestoreTimeline backups={all} now={now} />
        )}
      </Card>
      {backups.length > 0 && (
        <Card title="Backups">
          <Table
            label="Backups"
            columns={BACKUP_COLUMNS}
            rows={backups
              .toReversed()
              .map((it) => [
                dateTime(it.to),
                TYPES[it.type] ?? it.type,
                <BackupState state={it.state} />,
                <span class="code">{it.label}</span>,
                durationText(it.to - it.from),
                sizeText(it.databaseBytes),
                sizeText(it.storedBytes),
              ])}
          />
        </Card>
      )}
      <Drills drills={drills} />
    </div>
  );
}

function Drills({ drills }: Pick<Backups, 'drills'>) {
  return (
    <Card title="Restore drills">
      {drills.length === 0 ? (
        <Empty title="No drill has run yet">
          <p>
            <code>kornakctl backup drill</code> restores the latest backup to a scratch directory and checks it.
          </p>
        </Empty>
      ) : (
        <Table
          label="Restore drills"
          columns={DRILL_COLUMNS}
          rows={drills
            .toReversed()
            .map((it) => [
              dateTime(it.at),
              <DrillResult isPassed={it.isPassed} />,
              sentence(it.text),
              it.durationMs === undefined ? null : durationText(it.durationMs),
            ])}
        />
      )}
    </Card>
  );
}

function BackupState({ state }: { readonly state: string }) {
  return state === 'ok' ? <Status level="ok">Usable</Status> : <Status level="warning">{FLAWS[state] ?? state}</Status>;
}

function DrillResult({ isPassed }: { readonly isPassed: boolean }) {
  return isPassed ? <Status level="ok">Passed</Status> : <Status level="critical">Failed</Status>;
}

function Summary({ backups: { ranges, backups, drills }, now }: { readonly backups: Backups; readonly now: number }) {
  const [first, last, backup, drill] = [
    ranges[0],
    ranges.at(-1),
    backups.findLast(({ state }) => state === 'ok'),
    drills.at(-1),
  ];
  const moment = (at: number | undefined) =>
    at === undefined ? (['None'] as const) : ([ago(at, now), dateTime(at)] as const);
  return (
    <Facts
      items={[
        ['Earliest restore point', ...moment(first?.from)],
        ['Latest restore point', ...moment(last?.to)],
        ['Last backup', ...moment(backup?.to)],
        ['Last drill', drill ? <DrillResult isPassed={drill.isPassed} /> : 'None', drill && ago(drill.at, now)],
      ]}
    />
  );
}
