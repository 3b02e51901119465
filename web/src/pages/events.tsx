import { useMemo, useState } from 'preact/hooks';
import { ChangeFigures } from '../components/change-figures.tsx';
import { Icon } from '../components/icon.tsx';
import { Card, Empty, Search, Segments } from '../components/layout.tsx';
import { Prose } from '../components/prose.tsx';
import { Loading } from '../components/status.tsx';
import { changeTitle, Waterfall } from '../components/waterfall.tsx';
import { ago, clock, dateTime, longDay, TIME_ZONE } from '../format.ts';
import { useHash } from '../hash.ts';
import type { Live, PageProps } from '../live.ts';
import type { LeaderChange, Timeline, TimelineEntry } from '../protocol.ts';

const isRequest = ({ kind }: TimelineEntry): boolean => kind.startsWith('request.');
const FILTERS = {
  all: ({ isAnswered }: TimelineEntry) => isAnswered !== true,
  problems: ({ level }: TimelineEntry) => level !== 'ok',
  requests: isRequest,
};
const FILTER_NAMES = [
  ['all', 'All'],
  ['problems', 'Problems'],
  ['requests', 'Audit'],
] as const;

export function EventsPage({ live }: PageProps) {
  const { timeline } = live;
  if (timeline === undefined) return <Loading />;
  return (
    <>
      <Card title="Leader changes">
        {timeline.changes.length === 0 && (
          <Empty title="No leader change is recorded">
            Each failover and switchover appears here, with the duration of its steps.
          </Empty>
        )}
        {timeline.changes.map((change, index) => (
          <Change key={change.at} change={change} live={live} isOpen={index === 0} />
        ))}
      </Card>
      <Entries timeline={timeline} alerts={live.reports?.alertEvents.value} />
    </>
  );
}

function Change({
  change,
  live,
  isOpen,
}: {
  readonly change: LeaderChange;
  readonly live: Live;
  readonly isOpen: boolean;
}) {
  return (
    <details class="row" open={isOpen}>
      <summary>
        <Icon name="chevron" />
        <b>{changeTitle(change)}</b>
        {change.timeline !== undefined && <span class="tag">timeline {change.timeline}</span>}
        <span class="muted">
          {dateTime(change.at)} · {ago(change.at, live.now)}
        </span>
        <span class="end">
          <ChangeFigures change={change} live={live} />
        </span>
      </summary>
      <Waterfall change={change} />
    </details>
  );
}

function Entries({
  timeline: { entries, omittedCount },
  alerts,
}: {
  readonly timeline: Timeline;
  readonly alerts: readonly TimelineEntry[] | undefined;
}) {
  const [, parameters] = useHash();
  const [filter, setFilter] = useState<keyof typeof FILTERS>(parameters.has('audit') ? 'requests' : 'all');
  const [search, setSearch] = useState('');
  const list = useMemo(() => {
    const shown = [...entries, ...(alerts ?? [])]
      .toSorted((a, b) => b.at - a.at)
      .filter(FILTERS[filter])
      .filter(({ text, kind, actor, code, facts }) =>
        `${text} ${kind} ${actor} ${code ?? ''} ${facts.join(' ')}`.toLowerCase().includes(search.toLowerCase()),
      );
    if (shown.length === 0) return <Empty title="No matching events" />;
    return [...new Set(shown.map(({ at }) => longDay(at)))].map((date) => (
      <div key={date}>
        <div class="day">
          <h3>
            {date} ({TIME_ZONE})
          </h3>
          <span>Actor</span>
          <span>Event</span>
        </div>
        {shown
          .filter(({ at }) => longDay(at) === date)
          .map((entry) => (
            <Entry key={`${entry.at} ${entry.member} ${entry.text}`} entry={entry} />
          ))}
      </div>
    ));
  }, [entries, alerts, filter, search]);
  const controls = (
    <>
      <Segments label="Kind of event" value={filter} options={FILTER_NAMES} onChange={setFilter} />
      <Search label="Search events" value={search} onChange={setSearch} />
    </>
  );
  return (
    <Card title="Timeline" aside={controls}>
      {list}
      {filter === 'requests' && (
        <p class="muted note">This is all that etcd stores. It keeps the newest 32 KiB of the audit.</p>
      )}
      {filter !== 'requests' && omittedCount > 0 && (
        <p class="muted note">
          Older events left out: {omittedCount}. <code>kornakctl events</code> can list them.
        </p>
      )}
    </Card>
  );
}

function Entry({ entry }: { readonly entry: TimelineEntry }) {
  const { at, kind, level, member, text, actor, rule, facts, code, hint } = entry;
  return (
    <details class="entry">
      <summary>
        <time class="muted">{clock(at)}</time>
        {level === 'ok' ? (
          <Icon name={isRequest(entry) ? 'user' : 'dot'} />
        ) : (
          <span class={level}>
            <Icon name={level} label={level} />
          </span>
        )}
        <span class="entry-text">{text}</span>
        <span class="entry-actor">{actor}</span>
        <span class="code">{kind}</span>
      </summary>
      <dl class="pairs">
        <dt>Recorded by</dt>
        <dd>
          {member}
          {rule !== undefined && `, rule ${rule}`}
        </dd>
        {facts.length > 0 && (
          <>
            <dt>Evidence</dt>
            <dd>{facts.join(', ')}</dd>
          </>
        )}
        {hint !== undefined && (
          <>
            <dt>Hint</dt>
            <dd>
              <Prose text={hint} /> <span class="code">{code}</span>
            </dd>
          </>
        )}
      </dl>
    </details>
  );
}
