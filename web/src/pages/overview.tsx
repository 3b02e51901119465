import { sizeText } from '../../../src/core/model/units.ts';
import { AvailabilityCard } from '../components/availability.tsx';
import { ChangeFigures } from '../components/change-figures.tsx';
import { Icon } from '../components/icon.tsx';
import { Card, Table, WhenLoaded } from '../components/layout.tsx';
import { Prose } from '../components/prose.tsx';
import { Sites } from '../components/sites.tsx';
import { Status } from '../components/status.tsx';
import { Topology } from '../components/topology.tsx';
import { changeTitle } from '../components/waterfall.tsx';
import { ago, capitalized, heading, sentence } from '../format.ts';
import type { Live, PageProps } from '../live.ts';
import type { Issue, MemberRow, Report, Verdict } from '../protocol.ts';

const MEMBER_COLUMNS = [
  { title: 'Member' },
  { title: 'Role' },
  { title: 'State' },
  { title: 'Lag', class: 'number' },
  { title: 'Timeline', class: 'number' },
  { title: 'WAL position', class: 'number' },
  { title: 'Address' },
  { title: 'Version' },
];

export function OverviewPage({ live, overview }: PageProps) {
  const { alerts, findings, proxies, sites, availability } = live.reports ?? {};
  const hasIssues = [alerts, findings].some((report) => report?.value?.some(({ level }) => level !== 'info'));
  const members = (
    <Card key="members" title="Members">
      <Table label="Members" columns={MEMBER_COLUMNS} rows={overview.members.map(memberCells)} />
    </Card>
  );
  const issues = (
    <div key="issues" class="columns">
      <Issues title="Alerts" none="No alert is active." report={alerts} now={live.now} />
      <Issues title="Doctor" none="No problem was found." report={findings} now={live.now} />
    </div>
  );
  return (
    <>
      <Headline verdict={overview.verdict} live={live} />
      <Card title="Topology" aside={<ProxyNote report={proxies} />}>
        <Topology overview={overview} reports={live.reports} />
      </Card>
      {hasIssues ? [issues, members] : [members, issues]}
      <AvailabilityCard report={availability} now={live.now} />
      {overview.members.some(({ site }) => site !== undefined) && <Sites report={sites} now={live.now} />}
    </>
  );
}

function Headline({
  verdict: { level, sentence: text, detail, hint },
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
        {detail !== undefined && <p>{sentence(detail)}</p>}
        {hint !== undefined && (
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

function memberCells({ name, role, level, state, detail, lagBytes, timeline, lsn, address, version, tags }: MemberRow) {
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
    timeline,
    lsn,
    address,
    version,
  ];
}

function Issues({
  title,
  none,
  report,
  now,
}: {
  readonly title: string;
  readonly none: string;
  readonly report: Report<readonly Issue[]> | undefined;
  readonly now: number;
}) {
  return (
    <Card title={title} aside={report?.at === undefined ? undefined : `Checked ${ago(report.at, now)}`}>
      <WhenLoaded data={report ?? {}}>
        {(issues) =>
          issues.length === 0 ? (
            <Status level="ok">{none}</Status>
          ) : (
            <ul class="issues">
              {issues.map((issue) => (
                <IssueItem issue={issue} now={now} />
              ))}
            </ul>
          )
        }
      </WhenLoaded>
    </Card>
  );
}

function IssueItem({ issue, now }: { readonly issue: Issue; readonly now: number }) {
  const { level, title, evidence, fix, commands, runbook, since, isSilenced, heldBy, consequences = [] } = issue;
  return (
    <li class={level}>
      <Icon name={level} label={level} />
      <div>
        <p>
          <b>{heading(title)}</b> {isSilenced === true && <span class="tag">silenced</span>}{' '}
          {heldBy !== undefined && <span class="tag">held during {heldBy}</span>}{' '}
          {since !== undefined && <span class="muted">{ago(since, now)}</span>}
        </p>
        {evidence.map((line) => (
          <p class="muted note">{heading(line)}</p>
        ))}
        {consequences.length > 0 && (
          <ul class="consequences" aria-label="Consequences">
            {consequences.map((each) => (
              <li>{heading(each.title)}</li>
            ))}
          </ul>
        )}
        {fix !== undefined && (
          <p>
            <span class="fix">Fix</span> <Prose text={fix} />
          </p>
        )}
        {commands.length > 0 && <pre>{commands.join('\n')}</pre>}
        {runbook !== undefined && <Runbook reference={runbook} />}
      </div>
    </li>
  );
}

function Runbook({ reference }: { readonly reference: string }) {
  return (
    <p class="muted note">
      {/^https?:\/\//.test(reference) ? (
        <a href={reference} target="_blank" rel="noreferrer">
          Runbook
        </a>
      ) : (
        <>
          Runbook: <code>{reference}</code>
        </>
      )}
    </p>
  );
}
