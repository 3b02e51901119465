// Finds the phases of an outage in the logs of the machines.
import { existsSync, readFileSync, watch } from 'node:fs';
import { join } from 'node:path';
import type { InstalledNode } from '../lab/installed/node.ts';

const MESSAGES = {
  Noticed: /event=leader\.suspected|KN8221/,
  'Lock taken': /acquired the leader lock|promoted self to leader/,
  Promoted: /database system is ready to accept connections/,
  Routed: /HAProxy on \S+ sends writes to/,
  'Standby set': /parameter "synchronous_standby_names" (changed to "\w*"|removed)/,
} as const;

/** Milliseconds after the fault, by phase. A phase that did not occur has no value. */
export type Trace = Readonly<Record<string, number | undefined>>;

const READ_LOGS =
  "find /var/log /var/lib/postgresql -ignore_readdir_race -maxdepth 3 -name '*.log' -exec tail -qn 10000 {} +";
const STAMP = /^(\d{4}-\d\d-\d\d) (\d\d:\d\d:\d\d)[.,](\d{3})/;

export interface LogLine {
  readonly node: string;
  readonly text: string;
  /** After the fault. */
  readonly ms: number;
}

/** The machines' logs since `earlierMs` before the fault, merged by time. */
export async function logsSince(
  nodes: readonly InstalledNode[],
  faultWallMs: number,
  earlierMs = 0,
): Promise<readonly LogLine[]> {
  const read = async (node: InstalledNode): Promise<LogLine[]> =>
    (await node.run(READ_LOGS))
      .split('\n')
      .map((text) => ({ node: node.name, text, ms: wallMsOf(text) - faultWallMs }));
  return (await Promise.all(nodes.map(read)))
    .flat()
    .filter(({ ms }) => ms >= -earlierMs)
    .toSorted((a, b) => a.ms - b.ms);
}

/** HAProxy's lines have no time, so each gets that of its arrival. Returns a function that stops, and lists the lines. */
export function followHaproxy(nodes: readonly InstalledNode[], faultWallMs: number): () => readonly LogLine[] {
  const lines: LogLine[] = [];
  const watchers = nodes.map(({ name, disk }) => {
    const file = join(disk, 'log/kornak-haproxy.log');
    let offset = readFileSync(file, 'utf8').length;
    return watch(file, { persistent: false }, () => {
      // The cluster's removal after a failed run also comes here.
      const text = existsSync(file) ? readFileSync(file, 'utf8') : '';
      const end = text.lastIndexOf('\n') + 1;
      lines.push(...linesAt(Date.now() - faultWallMs, `${name} haproxy`, text.slice(offset, end)));
      offset = end;
    });
  });
  return () => {
    for (const watcher of watchers) watcher.close();
    return lines;
  };
}

export function linesAt(ms: number, node: string, output: string): readonly LogLine[] {
  return output.split('\n').flatMap((text) => (text === '' ? [] : [{ ms, node, text }]));
}

export function traceText(lines: readonly LogLine[]): string {
  return lines
    .toSorted((a, b) => a.ms - b.ms)
    .map(({ ms, node, text }) => `${Math.round(ms)} ${node} ${text}\n`)
    .join('');
}

export function phasesIn(lines: readonly LogLine[]): Trace {
  const first = (message: RegExp, sinceMs = 0): number | undefined =>
    lines.find(({ text, ms }) => ms >= sinceMs && message.test(text))?.ms;
  return {
    ...Object.fromEntries(Object.entries(MESSAGES).map(([phase, message]) => [phase, first(message)])),
    // The setting also changes before a promotion. Only the later change lets commits proceed.
    'Standby set': first(MESSAGES['Standby set'], first(MESSAGES.Promoted)),
  };
}

function wallMsOf(line: string): number {
  const [, day, time, ms] = STAMP.exec(line) ?? [];
  return day === undefined ? Number.NaN : Date.parse(`${day}T${time}.${ms}`);
}
