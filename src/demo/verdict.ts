// The demo's result. Pure, so that each outcome can be tested.
import type { Topology } from './topology.ts';

export interface Outcome {
  readonly topology: Topology;
  /** The members that were not killed or frozen on purpose. */
  readonly expected: readonly string[];
  /** The member that is acknowledging the writer's inserts, if any. */
  readonly acknowledgedBy: string | undefined;
}

export interface Verdict {
  readonly recovered: boolean;
  readonly outageMs: number;
  readonly acknowledged: number;
  /** undefined: no primary could be asked. */
  readonly lost: number | undefined;
  /** Statements that failed for the client of the printed connection string. */
  readonly errors: number;
  readonly streaming: number;
  readonly shouldStream: number;
}

export const EXIT = { recovered: 0, notRecovered: 1, lost: 2, notStarted: 3 } as const;

/** One primary acknowledges writes, and every member not taken down on purpose streams from it. */
export function isRecovered(outcome: Outcome): boolean {
  const { primaries } = outcome.topology;
  const { streaming, shouldStream } = countStreaming(outcome);
  return primaries.length === 1 && primaries[0] === outcome.acknowledgedBy && streaming === shouldStream;
}

export function countStreaming({ topology, expected }: Outcome): Pick<Verdict, 'streaming' | 'shouldStream'> {
  const replicas = expected.filter((name) => !topology.primaries.includes(name));
  // Without a primary, one of these members should become the primary.
  const shouldStream = topology.primaries.length === 0 ? Math.max(0, replicas.length - 1) : replicas.length;
  return { streaming: replicas.filter((name) => topology.streaming.includes(name)).length, shouldStream };
}

/** The line that scripts read. */
export function verdictLine(verdict: Verdict): string {
  const { recovered, outageMs, acknowledged, lost, streaming, shouldStream, errors } = verdict;
  return [
    `demo: recovered=${recovered ? 'yes' : 'no'}`,
    `outage=${(outageMs / 1_000).toFixed(2)}s`,
    `acknowledged=${acknowledged}`,
    `lost=${lost ?? 'unknown'}`,
    `streaming=${streaming}/${shouldStream}`,
    `errors=${errors}`,
  ].join(' ');
}

/** Lost rows take precedence over a failed recovery. */
export function exitCode({ recovered, lost }: Verdict): number {
  if (lost !== undefined && lost > 0) return EXIT.lost;
  return recovered && lost === 0 ? EXIT.recovered : EXIT.notRecovered;
}
