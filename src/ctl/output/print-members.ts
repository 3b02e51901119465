import type { ClusterView } from '../../core/model/cluster.ts';
import { targetText } from '../../core/operations/leader-change.ts';
import type { Format } from './format.ts';
import { type MemberRow, memberRows } from './member-rows.ts';
import type { Column } from './pretty-table.ts';
import { type Cell, optionalCell, printedRows } from './print-rows.ts';
import { yamlFlow, yamlLines } from '../../config/yaml/yaml-text.ts';

export interface MembersShown {
  readonly cluster: string;
  readonly view: ClusterView;
  readonly format: Format;
  /** Also show empty columns. */
  readonly isExtended?: boolean;
  /** Order by replication topology, with one line for each member. */
  readonly isTree?: boolean | undefined;
  /** Show only the members of this site. The columns and the title stay those of the whole cluster. */
  readonly site?: string | undefined;
}

/** Longer restart reasons make the table unreadable. */
const REASON_MAX = 50;

const FIXED: readonly Column[] = [
  { title: 'Member' },
  { title: 'Host' },
  { title: 'Role' },
  { title: 'State' },
  { title: 'TL', isRight: true },
  { title: 'Receive LSN', isRight: true },
  { title: 'Lag', isRight: true },
  { title: 'Replay LSN', isRight: true },
  { title: 'Lag', isRight: true },
];
const FIXED_NAMES = [
  'Member',
  'Host',
  'Role',
  'State',
  'TL',
  'Receive LSN',
  'Receive Lag',
  'Replay LSN',
  'Replay Lag',
] as const;
const EXTRA_NAMES = [
  'Pending restart',
  'Pending restart reason',
  'Scheduled restart',
  'Tags',
  'Healing',
  'Trouble',
] as const;

type ExtraName = (typeof EXTRA_NAMES)[number];
/** Hidden when empty, even with --extended. */
const RARE: ReadonlySet<ExtraName> = new Set(['Healing', 'Trouble']);

/** Formats the members of a cluster. The pretty format adds maintenance mode and a scheduled switchover below the table. */
export function printedMembers({
  cluster,
  view,
  format,
  isExtended,
  isTree = false,
  site: wanted,
}: MembersShown): string {
  const rows = isTree ? asTree(memberRows(view), view.leader?.name) : memberRows(view);
  const isShown = (name: ExtraName): boolean =>
    (isExtended === true && !RARE.has(name)) || rows.some((row) => !isEmpty(row[name]));
  const extras = EXTRA_NAMES.filter(isShown);
  const [common = '', ...others] = new Set(rows.map(({ Site }) => Site));
  const site = others.length > 0 ? (['Site'] as const) : [];
  const siteTitle = others.length === 0 && common !== '' ? `Site: ${common}, ` : '';
  const listed = rows.filter(({ Site }) => wanted === undefined || Site === wanted);
  const isPretty = format === 'pretty';
  const table = printedRows(format, {
    columns: [
      ...(isPretty ? [] : [{ title: 'Cluster' }]),
      ...site.map((title) => ({ title })),
      ...FIXED,
      ...extras.map((title) => ({ title })),
    ],
    names: ['Cluster', ...site, ...FIXED_NAMES, ...extras],
    rows: listed.map((row) => [
      ...(isPretty ? [] : [optionalCell(cluster)]),
      ...[...site, ...FIXED_NAMES].map((name) => optionalCell(row[name])),
      ...extras.map((name) => extraCell(row, name, isTree)),
    ]),
    title: ` ${siteTitle}Cluster: ${cluster} (${systemIdOf(view)}) `,
  });
  return [table, ...(isPretty ? footer(view) : [])].join('\n');
}

function isEmpty(value: MemberRow[ExtraName]): boolean {
  if (typeof value === 'string') return value === '';
  return (Array.isArray(value) ? value.length : Object.keys(value).length) === 0;
}

function extraCell(row: MemberRow, name: ExtraName, isTree: boolean): Cell {
  if (name === 'Tags') {
    const isNone = Object.keys(row.Tags).length === 0;
    if (isNone) return optionalCell('');
    return { pretty: (isTree ? yamlFlow : yamlLines)(row.Tags), tsv: yamlFlow(row.Tags), data: row.Tags };
  }
  if (name !== 'Pending restart reason') return optionalCell(row[name]);
  const reasons = row['Pending restart reason'];
  return { ...optionalCell(reasons.join('\n')), pretty: reasons.map(shortReason).join('\n') };
}

function shortReason(reason: string): string {
  return reason.length > REASON_MAX ? `${reason.split(':', 1)[0] ?? ''}: [hidden - too long]` : reason;
}

function systemIdOf({ initialize }: ClusterView): string {
  if (initialize.value === undefined) return 'uninitialized';
  return initialize.value === '' ? 'initializing' : initialize.value;
}

function footer({ config, failover }: ClusterView): readonly string[] {
  const { scheduledAt, leader } = failover.value ?? {};
  const target = targetText(failover.value ?? {});
  const aligned = (label: string, value: string): string => ` ${`${label}:`.padStart(24)} ${value}`;
  return [
    ...(config.value?.paused === true ? [' Maintenance mode: on'] : []),
    ...(scheduledAt === undefined ? [] : [aligned('Switchover scheduled at', scheduledAt)]),
    ...(scheduledAt === undefined || leader === undefined ? [] : [aligned('from', leader)]),
    ...(scheduledAt === undefined || target === undefined ? [] : [aligned('to', target)]),
  ];
}

/**
 * Orders the leader first, then the replicas depth first by `replicatefrom`. Members that form a cycle are placed
 * below the leader.
 */
function asTree(rows: readonly MemberRow[], leader: string | undefined): readonly MemberRow[] {
  const replicas = rows.filter(({ Member }) => Member !== leader);
  const left = new Set(replicas);
  const upstream = ({ Tags }: MemberRow): MemberRow | undefined =>
    replicas.find(({ Member }) => Member === Tags['replicatefrom']);
  const branch = (row: MemberRow, indent: string): readonly MemberRow[] => {
    if (!left.delete(row)) return [];
    const below = replicas.filter((other) => upstream(other) === row);
    return [{ ...row, Member: `${indent}+ ${row.Member}` }, ...below.flatMap((each) => branch(each, `${indent}  `))];
  };
  const tops = [...replicas.filter((row) => upstream(row) === undefined), ...replicas];
  return [...rows.filter(({ Member }) => Member === leader), ...tops.flatMap((row) => branch(row, ''))];
}
