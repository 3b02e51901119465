import { useState } from 'preact/hooks';
import { durationText } from '../../../src/core/model/units.ts';
import { ActionButton } from '../actions/dialog.tsx';
import { useFetched } from '../api.ts';
import { Card, Empty, Facts, Search, Segments, Table, WhenLoaded } from '../components/layout.tsx';
import { useMemberChoice } from '../components/member-choice.tsx';
import { QueryText } from '../components/query-text.tsx';
import { Notice, Status } from '../components/status.tsx';
import { capitalized, count } from '../format.ts';
import type { PageProps } from '../live.ts';
import type { DatabaseSession, DatabaseSessions } from '../protocol.ts';

const REFRESH_MS = 5_000;
const INDENT_MAX = 4;
const SCOPES = [
  ['working', 'Working'],
  ['all', 'All'],
] as const;
const COLUMNS = [{ title: 'Session', class: 'session-name' }, { title: 'State' }, { title: 'Transaction' }];
const OPERATOR_COLUMNS = [
  ...COLUMNS,
  { title: 'Query', class: 'session-query' },
  { title: 'Actions', class: 'session-actions' },
];

export function SessionsPage({ live, overview, session }: PageProps) {
  const [member, memberSelect] = useMemberChoice(overview);
  const [scope, setScope] = useState<'working' | 'all'>('working');
  const [search, setSearch] = useState('');
  // A hidden tab receives no heartbeat, so it causes no queries.
  const version = `${Math.floor((live.heartbeat?.now ?? 0) / REFRESH_MS)} ${live.operations?.[0]?.endedAt}`;
  const data = useFetched<DatabaseSessions>(
    `sessions?member=${encodeURIComponent(member)}&all=${scope === 'all'}`,
    version,
  );
  const controls = (
    <>
      <Segments label="Sessions to show" value={scope} options={SCOPES} onChange={setScope} />
      {memberSelect}
      <Search label="Search sessions" value={search} onChange={setSearch} />
    </>
  );
  return (
    <>
      {data.failure === undefined &&
        data.value?.crowdedProxies.map(({ level, text }) => (
          <Notice
            key={text}
            level={level}
            title={level === 'critical' ? 'A proxy is full.' : 'A proxy is nearly full.'}
          >
            {text}. The idle clients of PgBouncer have no session below.
          </Notice>
        ))}
      {data.value && data.failure === undefined && (
        <Facts
          items={[
            ['Connections', `${count(data.value.total)} of ${count(data.value.maxConnections)}`],
            ['Active', count(data.value.active)],
            ['Waiting for a lock', count(data.value.waitingForLock)],
            ['Idle in transaction', count(data.value.idleInTransaction)],
          ]}
        />
      )}
      <Card title="Sessions and their blockers" aside={controls}>
        <WhenLoaded data={data}>
          {(list) => <Sessions list={list} search={search} isOperator={session.role === 'operator'} />}
        </WhenLoaded>
      </Card>
    </>
  );
}

interface SessionsProps {
  readonly list: DatabaseSessions;
  readonly search: string;
  readonly isOperator: boolean;
}

function Sessions({ list: { rows, omittedCount }, search, isOperator }: SessionsProps) {
  const columns = isOperator ? OPERATOR_COLUMNS : COLUMNS;
  const shown = rows.filter(({ pid, name, origin, state, query }) =>
    [pid, name, origin, state, query].join(' ').toLowerCase().includes(search.toLowerCase()),
  );
  return (
    <>
      {shown.length === 0 ? (
        <Empty title={search === '' ? 'No statement is running at this moment' : 'No matching sessions'} />
      ) : (
        <Table
          label="Sessions"
          columns={columns}
          rows={shown.map((row) => cellsOf(row).slice(0, columns.length))}
          keys={shown.map(({ pid }) => pid)}
        />
      )}
      {omittedCount > 0 && (
        <p class="muted note">
          {count(omittedCount)} more are neither shown nor searched. To list them, run{' '}
          <code>kornakctl sessions --limit 5000</code>.
        </p>
      )}
      {!isOperator && <p class="muted note">Only operators can see the queries and end sessions.</p>}
    </>
  );
}

function cellsOf(row: DatabaseSession) {
  const { pid, name, origin, depth, blockingCount, blockedBy, state, stateMs, waitsFor, transactionMs, query } = row;
  return [
    <div class={depth > 0 ? 'waiter' : undefined} style={{ '--depth': String(Math.min(depth, INDENT_MAX)) }}>
      <b>{name}</b> {pid > 0 && <span class="muted">{pid}</span>}{' '}
      {blockingCount > 0 && (
        <Status level={depth === 0 ? 'critical' : 'warning'} isPill>
          Blocks {count(blockingCount)}
        </Status>
      )}
      <p class="muted note">{origin}</p>
    </div>,
    <>
      {capitalized(state)} {stateMs !== null && <span class="muted">for {durationText(stateMs)}</span>}
      {waitsFor !== null && (
        <p class="muted note">
          Waits for {waitsFor}
          {blockedBy.length > 0 && `, behind ${blockedBy.length > 3 ? 'several sessions' : blockedBy.join(', ')}`}
        </p>
      )}
    </>,
    transactionMs === null ? null : durationText(transactionMs),
    query ? <QueryText text={query} /> : null,
    buttonsOf(row),
  ];
}

function buttonsOf({ pid, state, target }: DatabaseSession) {
  if (target === undefined) return null;
  return (
    <>
      {state === 'active' && (
        <ActionButton
          action={{ kind: 'session', signal: 'cancel', ...target }}
          title={`Cancel the query of session ${pid}`}
          verb="Stop the query"
        >
          Cancel query…
        </ActionButton>
      )}{' '}
      <ActionButton
        action={{ kind: 'session', signal: 'end', ...target }}
        title={`End session ${pid}`}
        verb="End session"
      >
        End…
      </ActionButton>
    </>
  );
}
