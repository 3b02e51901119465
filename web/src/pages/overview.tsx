import { sizeText } from '../../../src/core/model/units.ts';
import { ContinueAloneCard } from '../actions/continue-alone.tsx';
import { AvailabilityCard } from '../components/availability.tsx';
import { ChangeFigures } from '../components/change-figures.tsx';
import { Icon } from '../components/icon.tsx';
import { Card, Table } from '../components/layout.tsx';
import { Problems } from '../components/problems.tsx';
import { Prose } from '../components/prose.tsx';
import { Sites } from '../components/sites.tsx';
import { Status } from '../components/status.tsx';
import { Topology } from '../components/topology.tsx';
import { changeTitle } from '../components/waterfall.tsx';
import { ago, capitalized, sentence } from '../format.ts';
import type { Live, PageProps } from '../live.ts';
import type { MemberResources, MemberRow, Report, Verdict } from '../protocol.ts';

const MEMBER_COLUMNS = [
  { title: 'Member' },
  { title: 'Role' },
  { title: 'State' },
  { title: 'Lag', class: 'number' },
  { title: 'CPU', class: 'number' },
  { title: 'Free disk', class: 'number' },
  { title: 'Connections', class: 'number' },
  { title: 'Timeline', class: 'number' },
  { title: 'Address' },
  { title: 'Version' },
];

export function OverviewPage({ live, overview }: PageProps) {
  const { proxies, sites, resources } = live.reports ?? {};
  const hasProblems = overview.problems.some(({ level }) => level !== 'info');
  const problems = <Problems problems={overview.problems} live={live} />;
  const rows = overview.members.map((member) =>
    memberCells(
      member,
      resources?.value?.find(({ name }) => name === member.name),
    ),
  );
  return (
    <>
      <Headline verdict={overview.verdict} live={live} />
      {overview.mayContinueAlone && <ContinueAloneCard overview={overview} />}
      {hasProblems && problems}
      <Card title="Topology" aside={<ProxyNote report={proxies} />}>
        <Topology overview={overview} reports={live.reports} />
      </Card>
      <Card title="Members">
        <Table label="Members" columns={MEMBER_COLUMNS} rows={rows} />
      </Card>
      {!hasProblems && problems}
      <AvailabilityCard live={live} />
      {overview.members.some(({ site }) => site !== undefined) && <Sites report={sites} now={live.now} />}
    </>
  );
}

function Headline({
  verdict: { level, sentence: text, detail, hint, isListed = false },
  live,
}: {
  readonly verdict: Verdict;
  readonly live: Live;
}) {
  const [change] = live.timeline?.changes ?? [];
  return (
    <section class={`verdict ${level}`} aria-label="Health">
      <Icon name={level} />
      <div class="verdict-text">
        <h2 aria-live="polite">{live.isStale ? `Last known state: ${text}` : text}</h2>
        {!isListed && detail !== undefined && <p>{sentence(detail)}</p>}
        {!isListed && hint !== undefined && (
          <p>
            <Prose text={hint} />
          </p>
        )}
      </div>
      {change && (
        <a class="last-change" href="#/events">
          <span>
            <span>
              {changeTitle(change)}, {ago(change.at, live.now)}
              {change.actor !== undefined && `, by ${change.actor}`}
            </span>
            <ChangeFigures change={change} live={live} />
          </span>
          <Icon name="chevron" />
        </a>
      )}
    </section>
  );
}

function ProxyNote({ report }: { readonly report: Report<unknown> | undefined }) {
  if (report?.state === 'off')
    return (
      <span>
        No proxies are registered. <code>kornak.routing</code> adds HAProxy and PgBouncer.
      </span>
    );
  return report?.state === 'failed' ? (
    <span title={report.failure?.message}>The state of the proxies is unknown.</span>
  ) : null;
}

function memberCells(
  { name, role, level, state, detail, lagBytes, timeline, lsn, address, version, tags }: MemberRow,
  resources: MemberResources | undefined,
) {
  const { cpuPercent, disk, connections } = resources ?? {};
  return [
    <>
      <b>{name}</b>{' '}
      {tags.map((tag) => (
        <span key={tag} class="tag">
          {tag}
        </span>
      ))}
    </>,
    role === 'unknown' ? null : capitalized(role),
    <>
      <Status level={level}>{capitalized(state)}</Status>
      {detail !== undefined && <p class="muted note">{detail}</p>}
    </>,
    lagBytes === undefined ? null : sizeText(lagBytes),
    cpuPercent === undefined ? null : `${Math.round(cpuPercent)}%`,
    disk && `${sizeText(disk.freeBytes)} (${Math.round((100 * disk.freeBytes) / disk.totalBytes)}%)`,
    connections && `${connections.used} of ${connections.limit}`,
    timeline && <span title={lsn && `WAL position ${lsn}`}>{timeline}</span>,
    address,
    version,
  ];
}
