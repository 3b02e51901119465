// Renders the live view as lines of text that fit the terminal's width. Pure.
import { sizeText } from '../core/model/units.ts';
import type { MemberPicture } from './cluster-watch.ts';
import type { DashboardLogin, Picture, ShownEvent, WriterPicture } from './picture.ts';

export interface Palette {
  bold(text: string): string;
  dim(text: string): string;
  green(text: string): string;
  yellow(text: string): string;
  red(text: string): string;
  cyan(text: string): string;
}

export interface ScreenOptions {
  readonly columns: number;
  readonly rows: number;
  readonly palette: Palette;
  /** Key hints. Empty if there is no keyboard input. */
  readonly keys: readonly string[];
}

const EVENTS_MIN = 3;

export function renderScreen(picture: Picture, options: ScreenOptions): readonly string[] {
  const { palette, columns } = options;
  const head = `Kornak demo ${seconds(picture.sinceStartMs, 0)}`;
  const title = `${palette.bold(head)}  ${palette.dim(clip(picture.activity, columns - head.length - 2))}`;
  const above = [title, '', ...memberTable(picture.members, options), ''];
  const access = [...dashboardLines(picture.dashboard, options), ...connectionLines(picture.connection, options)];
  const below = ['', ...writerLines(picture.writer, options), '', ...access];
  const keys = options.keys.length === 0 ? [] : ['', ...keyLines(options)];
  const room = Math.max(EVENTS_MIN, options.rows - above.length - below.length - keys.length - 2);
  const events = picture.events.slice(-room).map((event) => eventLine(event, options));
  return [...above, palette.bold('Events'), ...events, ...below, ...keys];
}

const COLUMNS = ['MEMBER', 'PORT', 'ROLE', 'STATE', 'TL', 'LAG', ''] as const;

function memberTable(members: readonly MemberPicture[], { columns, palette }: ScreenOptions): readonly string[] {
  const rows = members.map(memberCells);
  const widths = COLUMNS.map((title, column) =>
    Math.max(title.length, ...rows.map((cells) => (cells[column] ?? '').length)),
  );
  const lineOf = (cells: readonly string[]): string =>
    clip(
      cells
        .map((cell, column) => cell.padEnd(widths[column] ?? 0))
        .join('  ')
        .trimEnd(),
      columns,
    );
  const body = rows.map((cells, index) => colourOf(members[index], palette)(lineOf(cells)));
  return [palette.dim(lineOf(COLUMNS)), ...body];
}

function memberCells(member: MemberPicture): readonly string[] {
  const { name, port, role, state, timeline, lagBytes } = member;
  const shown = (text: string): string => (text === '' ? '-' : text);
  const lag = lagBytes === undefined ? '-' : sizeText(lagBytes);
  return [name, String(port), shown(role), shown(state), String(timeline ?? '-'), lag, remark(member)];
}

function remark({ harm, agentEnded, job }: MemberPicture): string {
  if (harm !== 'none') return `${harm} by you`;
  if (agentEnded) return 'agent not running';
  return job ?? '';
}

function colourOf(member: MemberPicture | undefined, palette: Palette): (text: string) => string {
  if (member === undefined || member.harm !== 'none' || member.agentEnded) return (text) => palette.red(text);
  if (member.role === 'leader') return (text) => palette.green(text);
  return member.state === 'streaming' ? (text) => text : (text) => palette.yellow(text);
}

function eventLine({ atMs, source, text }: ShownEvent, { columns, palette }: ScreenOptions): string {
  const time = seconds(atMs, 2).padStart(9);
  const colour = source === 'you' ? palette.cyan(source.padEnd(7)) : source.padEnd(7);
  return `${palette.dim(time)}  ${colour} ${clip(text, columns - 19)}`;
}

/** The writer's status without colors, shared by both views. */
export function writerText({ writesTo, acknowledged, ratePerSecond, ...rest }: WriterPicture): string {
  const now =
    rest.presentOutageMs === undefined
      ? `${ratePerSecond} rows/s ${writesTo === undefined ? '(not connected)' : `to ${writesTo}`}`
      : `nothing acknowledged for ${seconds(rest.presentOutageMs, 1)}`;
  const outage = rest.lastOutageMs === undefined ? 'none' : seconds(rest.lastOutageMs, 2);
  return `${now}, acknowledged ${acknowledged}, last outage ${outage}, lost ${rest.lost ?? 0}`;
}

function writerLines(writer: WriterPicture, { columns, palette }: ScreenOptions): readonly string[] {
  const text = clip(writerText(writer), columns - 8);
  const isBad = writer.presentOutageMs !== undefined || (writer.lost ?? 0) > 0;
  const proxied = clip(`errors through PgBouncer and HAProxy: ${writer.proxyErrors}`, columns - 8);
  return [
    `${palette.bold('Writer')}  ${isBad ? palette.red(text) : text}`,
    ...(writer.proxyErrors === undefined ? [] : [`${palette.bold('Proxy')}   ${proxied}`]),
  ];
}

/** Shared by both views. */
export function dashboardText({ url, user, password }: DashboardLogin): string {
  return `${url} (user ${user}, password ${password})`;
}

function dashboardLines(login: DashboardLogin | undefined, { columns, palette }: ScreenOptions): readonly string[] {
  return login === undefined ? [] : [palette.bold('Dashboard'), ...wrap(dashboardText(login), columns)];
}

function connectionLines(connection: string | undefined, { columns, palette }: ScreenOptions): readonly string[] {
  return connection === undefined ? [] : [palette.bold('Connect'), ...wrap(`psql '${connection}'`, columns)];
}

/** For text that must not be clipped, because it is to be copied. */
function wrap(text: string, width: number): readonly string[] {
  return Array.from({ length: Math.ceil(text.length / width) }, (_, index) =>
    text.slice(index * width, (index + 1) * width),
  );
}

function keyLines({ keys, columns, palette }: ScreenOptions): readonly string[] {
  const lines: string[] = [];
  for (const key of keys) {
    const longer = lines.length === 0 ? key : `${lines.at(-1)}  ${key}`;
    if (lines.length > 0 && longer.length <= columns) lines[lines.length - 1] = longer;
    else lines.push(clip(key, columns));
  }
  return lines.map((line) => palette.dim(line));
}

export function seconds(ms: number, digits: number): string {
  return `${(ms / 1_000).toFixed(digits)} s`;
}

function clip(text: string, width: number): string {
  return text.length <= width ? text : `${text.slice(0, Math.max(0, width - 1))}…`;
}
