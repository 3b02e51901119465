import { durationText, sizeText } from '../../../src/core/model/units.ts';
import { useFetched } from '../api.ts';
import { Card, Empty, Table, WhenLoaded } from '../components/layout.tsx';
import { Status } from '../components/status.tsx';
import { DAY_MS, MINUTE_MS } from '../format.ts';
import type { ClusterGrowth } from '../../../src/features/history/model.ts';

const DATE = new Intl.DateTimeFormat('en', { dateStyle: 'medium' });
const WARNING_MS = 14 * DAY_MS;

const columnsOf = (first: string, ...others: readonly string[]) => [
  { title: first, class: 'wrap' },
  ...others.map((title) => ({ title, class: 'number' })),
];

export function Growth({ now }: { readonly now: number }) {
  const growth = useFetched<ClusterGrowth>('growth', Math.floor(now / MINUTE_MS));
  const diskRow = ({
    member,
    path,
    free_bytes: free,
    bytes_per_day: rate,
    full_at_ms: at,
  }: ClusterGrowth['disks'][number]) => [
    <>
      {member}
      <p class="muted note origin">{path}</p>
    </>,
    sizeText(free),
    rate === null ? null : sizeText(rate),
    at === null ? (
      <span class="muted">{rate === null ? 'Needs 5 days of history' : 'No trend'}</span>
    ) : (
      <Status level={at - now > WARNING_MS ? 'ok' : 'warning'}>{DATE.format(at)}</Status>
    ),
  ];
  return (
    <WhenLoaded data={growth}>
      {({ disks, tables, observed_ms: observedMs }) => (
        <div class="columns">
          <Card title="When will the disk be full?">
            <Table
              label="Disks"
              columns={columnsOf('Disk', 'Free', 'Growth a day', 'Full around')}
              rows={disks.map(diskRow)}
            />
          </Card>
          <Card title="Tables that grow" aside={tables.length > 0 && `In the last ${durationText(observedMs)}`}>
            {tables.length === 0 ? (
              <Empty title="No large table has grown">Sizes are measured once an hour.</Empty>
            ) : (
              <Table
                label="Tables that grow"
                columns={columnsOf('Table', 'Size', 'Growth')}
                rows={tables.map((it) => [
                  `${it.table} in ${it.database}`,
                  sizeText(it.bytes),
                  sizeText(it.grown_bytes),
                ])}
              />
            )}
          </Card>
        </div>
      )}
    </WhenLoaded>
  );
}
