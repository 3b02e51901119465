// The commands that only show something, and the time that they take.
import { run } from '../../src/local/process/run.ts';
import { summarise } from '../summary.ts';
import type { Place } from './site.ts';

/** Left out: `operations show`, `operations follow`, `divergence show` and `setup window`, which need a record to show. */
export const COMMANDS = [
  'list',
  'topology',
  'doctor',
  'check',
  'explain',
  'recover --plan',
  'events',
  'history',
  'show-config',
  'version shop',
  'dsn',
  'connect',
  'sessions',
  'logs',
  'operations',
  'divergence list',
  'backup list',
  'backup status',
  'dump list',
  'alerts list',
  'user list',
  'tls status',
  'routing status',
  'haproxy generate',
  'firewall --format nftables',
  'monitoring generate monitoring --force',
  ...['load', 'growth', 'replication', 'wal', 'slots', 'connections', 'queries', 'tables', 'locks', 'advice'].map(
    (view) => `stats ${view}`,
  ),
];

/** What a command prints when a part of its work has run out of time. */
const OUT_OF_TIME = /Not checked:|within the time limit|The advice for .* is incomplete/;
/** `doctor` and `check` report their findings with the codes up to this one. */
const FINDINGS_CODE_MAX = 2;

export interface Timing {
  /** The median. */
  readonly ms: number;
  readonly worstMs: number;
  readonly bytes: number;
  /** Some run left out a part for lack of time. */
  readonly isPartial: boolean;
  /** The output of a run that failed. */
  readonly failure?: string | undefined;
}

export function isPartial(output: string): boolean {
  return OUT_OF_TIME.test(output);
}

/** The shell reads the clock, so that entering the machine does not count. */
export async function timeScript(place: Place, script: string, runs: number): Promise<Timing> {
  const timed = `start=$EPOCHREALTIME; ${script} 2>&1; echo "$? $start $EPOCHREALTIME" >&2`;
  const codeMax = / (doctor|check)$/.test(script) ? FINDINGS_CODE_MAX : 0;
  const results: { ms: number; output: string; hasFailed: boolean }[] = [];
  while (results.length < runs) {
    const { stdout, stderr } = await run(place.commandLine(timed));
    const [code, startS, endS] = stderr.replaceAll(',', '.').split(' ').map(Number);
    if (code === undefined || startS === undefined || endS === undefined)
      throw new Error(`"${script}" did not end: ${stdout}${stderr}`);
    results.push({ ms: 1000 * (endS - startS), output: stdout, hasFailed: code > codeMax });
  }
  const { median, max } = summarise(results.map(({ ms }) => ms));
  return {
    ms: median,
    worstMs: max,
    bytes: results.at(-1)?.output.length ?? 0,
    isPartial: results.some(({ output }) => isPartial(output)),
    failure: results.find(({ hasFailed }) => hasFailed)?.output,
  };
}
