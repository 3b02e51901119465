import { durationText, sizeText } from '../../../src/core/model/units.ts';
import { ActionButton } from '../actions/dialog.tsx';
import { CodeBlock } from '../components/code-block.tsx';
import { Card, Empty, Facts, Table, WhenLoaded } from '../components/layout.tsx';
import { RestoreTimeline } from '../components/restore-timeline.tsx';
import { FailureNotice, Notice, Status } from '../components/status.tsx';
import { ago, sentence, zonedDateTime } from '../format.ts';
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
const KEPT_COLUMNS = [
  { title: 'Finished' },
  { title: 'Kept as', class: 'wrap' },
  { title: 'Until' },
  { title: 'State' },
  { title: 'Label' },
  { title: 'Restores', class: 'wrap' },
  { title: 'Verified' },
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
          <CodeBlock text="kornakctl edit-config --set kornak.backup.repository.path=/mnt/backups" />
        </Empty>
      </Card>
    );
  return <WhenLoaded data={report ?? {}}>{(backups) => <Repositories backups={backups} now={live.now} />}</WhenLoaded>;
}

function Repositories({ backups: all, now }: { readonly backups: Backups; readonly now: number }) {
  const { problems, second } = all;
  return (
    <div class="page">
      {problems.map((problem) => (
        <FailureNotice failure={problem} level="warning" />
      ))}
      <Repository backups={all} now={now} name={second && 'first'} />
      {second && <Repository backups={second} now={now} name="second" />}
    </div>
  );
}

interface RepositoryProps {
  readonly backups: Backups;
  readonly now: number;
  /** Undefined if it is the only one. */
  readonly name: 'first' | 'second' | undefined;
}

function Repository({ backups: all, now, name }: RepositoryProps) {
  const { repository, backups, drills, gaps } = all;
  const suffix = name === undefined ? '' : ` (${name} repository)`;
  const button = (
    <ActionButton action={{ kind: 'backup', type: 'full' }} title="Create a full backup" verb="Back up">
      {all.isNew === true && backups.length === 0 ? 'Take the first backup…' : 'Back up now…'}
    </ActionButton>
  );
  return (
    <>
      {name && <h2>{name === 'first' ? 'First' : 'Second'} repository</h2>}
      {gaps.map(({ from, to, text }) => (
        <Notice
          level="warning"
          title={`The time from ${zonedDateTime(from)} to ${zonedDateTime(to)} cannot be restored${name ? ' from this repository' : ''}.`}
        >
          {sentence(text)}
        </Notice>
      ))}
      <Summary backups={all} now={now} />
      <Card
        title={`Restorable range${suffix}`}
        aside={
          <>
            <span>{repository}</span>
            {name !== 'second' && button}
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
        <Card title={`Backups${suffix}`}>
          <Table
            label={`Backups${suffix}`}
            columns={BACKUP_COLUMNS}
            rows={backups
              .toReversed()
              .map((it) => [
                zonedDateTime(it.to),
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
      {all.kept && <Kept kept={all.kept} title={`Kept backups${suffix}`} />}
      <Drills drills={drills} name={name} suffix={suffix} />
    </>
  );
}

function dateWithYear(at: number | undefined, otherwise = ''): string {
  return at === undefined ? otherwise : new Date(at).toLocaleDateString('en-US', { dateStyle: 'medium' });
}

function Kept({ kept, title }: Required<Pick<Backups, 'kept'>> & { readonly title: string }) {
  const bytes = kept.reduce((sum, it) => sum + it.storedBytes, 0);
  return (
    <Card title={title} aside={<span>{sizeText(bytes)}, not counting WAL</span>}>
      <Table
        label={title}
        columns={KEPT_COLUMNS}
        rows={kept
          .toReversed()
          .map((it) => [
            dateWithYear(it.finishedAt),
            it.reasons,
            dateWithYear(it.until, 'You release it'),
            <BackupState state={it.state} />,
            <span class="code">{it.label}</span>,
            `${it.isEndOnly ? 'Only its end' : 'Also later times'}${it.version === undefined ? '' : `, with PostgreSQL ${it.version}`}`,
            dateWithYear(it.verifiedAt, 'Not yet'),
            sizeText(it.storedBytes),
          ])}
      />
    </Card>
  );
}

function Drills({
  drills,
  name,
  suffix,
}: Pick<Backups, 'drills'> & Pick<RepositoryProps, 'name'> & { readonly suffix: string }) {
  return (
    <Card title={`Restore drills${suffix}`}>
      {drills.length === 0 ? (
        <Empty title="No drill has run yet">
          <p>
            <code>kornakctl backup drill{name === 'second' && ' --repo second'}</code> restores the latest backup to a
            scratch directory and checks it.
          </p>
        </Empty>
      ) : (
        <Table
          label={`Restore drills${suffix}`}
          columns={DRILL_COLUMNS}
          rows={drills
            .toReversed()
            .map((it) => [
              zonedDateTime(it.at),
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
  const first = ranges[0];
  const last = ranges.at(-1);
  const backup = backups.findLast(({ state }) => state === 'ok');
  const drill = drills.at(-1);
  const moment = (at: number | undefined) =>
    at === undefined ? (['None'] as const) : ([ago(at, now), zonedDateTime(at)] as const);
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
