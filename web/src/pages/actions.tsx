import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { ALONE_TEXT, ContinueAloneButton } from '../actions/continue-alone.tsx';
import { ActionButton, obstacleOf } from '../actions/dialog.tsx';
import { OperationProgress, OperationState } from '../actions/operation.tsx';
import { Icon } from '../components/icon.tsx';
import { Card, Select } from '../components/layout.tsx';
import { Notice } from '../components/status.tsx';
import { dateTime } from '../format.ts';
import type { Live, PageProps } from '../live.ts';
import type { Overview } from '../protocol.ts';

const BACKUP_TYPES = [
  ['full', 'Full'],
  ['diff', 'Differential'],
  ['incr', 'Incremental'],
] as const;
const RESTART_SCOPES = [
  ['all', 'All'],
  ['pending', 'Pending only'],
] as const;
const STARTS = [
  ['prepared', 'When prepared'],
  ['now', 'At once'],
] as const;
const NO_LEADER = ' The cluster has no leader now.';

export function ActionsPage(props: PageProps) {
  const { live, overview, session } = props;
  return (
    <>
      {session.role !== 'operator' && <Notice level="info" title={obstacleOf(props) ?? ''} />}
      <Card title="Actions" aside="Each action shows its plan before it changes anything.">
        <ul class="actions">
          {overview.mayContinueAlone && (
            <Row title="Continue alone" text={ALONE_TEXT}>
              <ContinueAloneButton overview={overview} />
            </Row>
          )}
          <Switchover overview={overview} />
          <Restart overview={overview} />
          <Maintenance overview={overview} />
          <Backup isConfigured={live.reports?.backups.state !== 'off'} />
          <Reinitialize overview={overview} />
        </ul>
      </Card>
      <Recent live={live} />
    </>
  );
}

function Row({
  title,
  text,
  children,
}: {
  readonly title: string;
  readonly text: string;
  readonly children: ComponentChildren;
}) {
  return (
    <li>
      <div>
        <h3>{title}</h3>
        <p class="muted">{text}</p>
      </div>
      <div class="buttons">{children}</div>
    </li>
  );
}

/** One of `names`, which is the first until the user chooses another. */
function useName(label: string, names: readonly string[]) {
  const [chosen, setChosen] = useState('');
  const name = names.includes(chosen) ? chosen : (names[0] ?? '');
  const select = names.length > 0 && (
    <Select label={label} value={name} options={names.map((it) => [it, it])} onChange={setChosen} />
  );
  return [name, select] as const;
}

/** Whether to wait for cache warming and checkpoints. */
function usePreparation(label: string) {
  const [start, setStart] = useState<'prepared' | 'now'>('prepared');
  const select = <Select label={label} value={start} options={STARTS} onChange={setStart} />;
  return [start === 'now' && { prepares: false }, select] as const;
}

function Switchover({ overview: { leader, switchoverCandidates } }: { readonly overview: Overview }) {
  const [candidate, select] = useName('New primary', leader === undefined ? [] : switchoverCandidates);
  const [preparation, selectStart] = usePreparation('Hand over');
  const obstacle = leader === undefined ? NO_LEADER : candidate === '' ? ' No replica can take over now.' : '';
  return (
    <Row title="Switchover" text={`Make a replica the primary. No commit is lost.${obstacle}`}>
      {select}
      {selectStart}
      <ActionButton
        action={{ kind: 'switchover', leader: leader ?? '', candidate, ...preparation }}
        title={`Switch over from ${leader} to ${candidate}`}
        verb="Switch over"
        isDisabled={candidate === ''}
      >
        Switch over…
      </ActionButton>
    </Row>
  );
}

function Restart({ overview: { leader } }: { readonly overview: Overview }) {
  const [scope, setScope] = useState<'all' | 'pending'>('all');
  const [preparation, selectStart] = usePreparation('Stop the leader');
  return (
    <Row
      title="Rolling restart"
      text={`Restart PostgreSQL on one member at a time, with a switchover for the primary.${leader === undefined ? NO_LEADER : ''}`}
    >
      <Select label="Members" value={scope} options={RESTART_SCOPES} onChange={setScope} />
      {selectStart}
      <ActionButton
        action={{ kind: 'restart', isPendingOnly: scope === 'pending', ...preparation }}
        title="Rolling restart"
        verb="Restart"
        isDisabled={leader === undefined}
      >
        Restart…
      </ActionButton>
    </Row>
  );
}

function Maintenance({ overview: { isPaused } }: { readonly overview: Overview }) {
  const verb = isPaused ? 'Resume' : 'Pause';
  const text = isPaused
    ? 'The cluster is paused. No replica is promoted if the primary fails.'
    : 'Pause automatic failover while you work on the members by hand.';
  return (
    <Row title="Maintenance mode" text={text}>
      <ActionButton
        action={{ kind: isPaused ? 'resume' : 'pause' }}
        title={`${verb} automatic failover`}
        verb={verb}
        isPrimary={isPaused}
      >
        {verb}…
      </ActionButton>
    </Row>
  );
}

function Backup({ isConfigured }: { readonly isConfigured: boolean }) {
  const [type, setType] = useState<(typeof BACKUP_TYPES)[number][0]>('full');
  return (
    <Row
      title="Backup"
      text={`Create a backup now, outside the schedule.${isConfigured ? '' : ' Backups are not configured.'}`}
    >
      {isConfigured && <Select label="Type" value={type} options={BACKUP_TYPES} onChange={setType} />}
      <ActionButton action={{ kind: 'backup', type }} title="Create a backup" verb="Back up" isDisabled={!isConfigured}>
        Back up now…
      </ActionButton>
    </Row>
  );
}

function Reinitialize({ overview: { members, leader } }: { readonly overview: Overview }) {
  const replicas = members.filter(({ name, state }) => name !== leader && state !== 'down');
  const [member, select] = useName(
    'Replica',
    replicas.map(({ name }) => name),
  );
  return (
    <Row
      title="Reinitialize"
      text={`Replace a replica's data with a new copy of the database.${leader === undefined ? NO_LEADER : ''}`}
    >
      {select}
      <ActionButton
        action={{ kind: 'reinitialize', member }}
        title={`Reinitialize ${member}`}
        verb={`Reinitialize ${member}`}
        isDisabled={member === '' || leader === undefined}
      >
        Reinitialize…
      </ActionButton>
    </Row>
  );
}

function Recent({ live: { operations = [], now } }: { readonly live: Live }) {
  return (
    <Card title="Operations" aside={<a href="#/events?audit">Full audit</a>}>
      {operations.length === 0 && <p class="muted">No operation has run recently.</p>}
      {operations.map((operation, index) => (
        <details key={operation.id} class="row" open={index === 0 || operation.state === 'running'}>
          <summary>
            <Icon name="chevron" />
            <b>{operation.title}</b>
            <span class="muted">
              {operation.user}
              {operation.startedAt !== undefined && ` · ${dateTime(operation.startedAt)}`}
            </span>
            <span class="end">
              <OperationState operation={operation} now={now} />
            </span>
          </summary>
          <OperationProgress operation={operation} />
        </details>
      ))}
    </Card>
  );
}
