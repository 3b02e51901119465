// Finds the phases of an outage in the logs of the surviving machines.
import type { InstalledNode } from '../../lab/installed/node.ts';

const MESSAGES = {
  Noticed: /event=leader\.suspected|KN8221/,
  'Lock taken': /acquired the leader lock|promoted self to leader/,
  Promoted: /database system is ready to accept connections/,
  Routed: /HAProxy on \S+ sends writes to/,
  'Standby set': /parameter "synchronous_standby_names" (changed to "\w*"|removed)/,
} as const;

export const PHASES = ['Address moved', 'Client reset', ...Object.keys(MESSAGES)];

/** Milliseconds after the fault, by phase. A phase that did not occur has no value. */
export type Trace = Readonly<Record<string, number | undefined>>;

const READ_LOGS = "find /var/log /var/lib/postgresql -maxdepth 3 -name '*.log' -exec tail -qn 1000 {} +";
const STAMP = /^(\d{4}-\d\d-\d\d) (\d\d:\d\d:\d\d)[.,](\d{3})/;

export async function loggedPhases(survivors: readonly InstalledNode[], faultWallMs: number): Promise<Trace> {
  const logs = await Promise.all(survivors.map((node) => node.run(READ_LOGS)));
  const lines = logs
    .flatMap((log) => log.split('\n'))
    .map((text) => ({ text, ms: wallMsOf(text) - faultWallMs }))
    .filter(({ ms }) => ms >= 0)
    .toSorted((a, b) => a.ms - b.ms);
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
