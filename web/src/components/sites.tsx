import { ago } from '../format.ts';
import type { Report, SiteRow } from '../protocol.ts';
import { Card, Table, WhenLoaded } from './layout.tsx';
import { Status } from './status.tsx';

const COLUMNS = [{ title: 'Site' }, { title: 'Members' }, { title: 'etcd' }, { title: 'Leader' }, { title: 'Commits' }];

/** An outdated answer could promise protection that has ended, so a failed check shows only its error. */
export function Sites({
  report,
  now,
}: {
  readonly report: Report<readonly SiteRow[]> | undefined;
  readonly now: number;
}) {
  if (report === undefined || report.state === 'off' || report.state === 'loading') return null;
  const isCurrent = report.state === 'ok';
  return (
    <Card
      title="If a site is lost"
      aside={isCurrent && report.at !== undefined ? `Checked ${ago(report.at, now)}` : undefined}
    >
      <WhenLoaded data={isCurrent ? report : { ...report, value: undefined }}>
        {(sites) => <Table label="Sites" columns={COLUMNS} rows={sites.map(siteCells)} />}
      </WhenLoaded>
    </Card>
  );
}

function siteCells({ site, members, keepsMajority, acceptsWrites, outcome, mayLoseCommits }: SiteRow) {
  return [
    <b>{site}</b>,
    members.join(', ') || null,
    <Status level={keepsMajority === true ? 'ok' : 'warning'}>
      {keepsMajority === null ? 'Unknown' : `${keepsMajority ? 'Keeps' : 'Loses'} its majority`}
    </Status>,
    <Status level={acceptsWrites ? 'ok' : 'warning'}>{outcome}</Status>,
    <Status level={mayLoseCommits ? 'warning' : 'ok'}>{mayLoseCommits ? 'Can be lost' : 'None lost'}</Status>,
  ];
}
