// Output without a terminal: one line for each event, and one for each change in the topology or the writer.
import type { MemberPicture } from './cluster-watch.ts';
import type { Picture, ShownEvent } from './picture.ts';
import { dashboardText, seconds, writerText } from './screen.ts';
import type { View } from './view.ts';

const POLL_MS = 250;
/** Interval of the writer's status line while nothing changes. */
const WRITER_EVERY_MS = 10_000;

export class PlainView implements View {
  readonly #print: (line: string) => void;
  #picture: (() => Picture) | undefined;
  #timer: NodeJS.Timeout | undefined;
  #topology = '';
  #hadOutage = false;
  #writerReportedMs = 0;
  #connectionReported = false;

  constructor(print: (line: string) => void) {
    this.#print = print;
  }

  begin(picture: () => Picture): void {
    this.#picture = picture;
    this.#timer = setInterval(() => this.#printChanges(picture()), POLL_MS);
  }

  event(event: ShownEvent): void {
    this.#print(plainEventText(event));
  }

  end(): void {
    clearInterval(this.#timer);
    // A short script may end before the next poll.
    if (this.#picture !== undefined) this.#reportConnection(this.#picture());
  }

  #printChanges(picture: Picture): void {
    const topology = picture.members.map(memberText).join(' | ');
    const isKnown = picture.members.some(({ role }) => role !== '');
    if (isKnown && topology !== this.#topology) this.#line(picture.sinceStartMs, topology);
    this.#topology = topology;
    this.#reportConnection(picture);
    const { writer, sinceStartMs } = picture;
    const hasOutage = writer.presentOutageMs !== undefined;
    const isDue = writer.acknowledged > 0 && sinceStartMs - this.#writerReportedMs >= WRITER_EVERY_MS;
    if (hasOutage === this.#hadOutage && !isDue) return;
    this.#hadOutage = hasOutage;
    this.#writerReportedMs = sinceStartMs;
    this.#line(sinceStartMs, `writer: ${writerText(writer)}`);
  }

  #reportConnection({ sinceStartMs, connection, dashboard }: Picture): void {
    if (this.#connectionReported || connection === undefined) return;
    this.#connectionReported = true;
    this.#line(sinceStartMs, `connect with: psql '${connection}'`);
    if (dashboard !== undefined) this.#line(sinceStartMs, `dashboard: ${dashboardText(dashboard)}`);
  }

  #line(atMs: number, text: string): void {
    this.#print(timedText(atMs, text));
  }
}

export function plainEventText({ atMs, source, text }: ShownEvent): string {
  return timedText(atMs, `${source}: ${text}`);
}

function timedText(atMs: number, text: string): string {
  return `[${seconds(atMs, 2).padStart(8)}] ${text}`;
}

/** Without the lag, which always changes. */
export function memberText({ name, harm, agentEnded, role, state, timeline, job }: MemberPicture): string {
  if (harm !== 'none') return `${name} ${harm}`;
  if (agentEnded) return `${name} without agent`;
  const words = [name, role, state, timeline === undefined ? '' : `TL ${timeline}`];
  // Omit the progress, which changes on every poll.
  const work = job === undefined ? '' : `(${job.replace(/:.*/, '')})`;
  return [...words, work].filter((word) => word !== '').join(' ');
}
