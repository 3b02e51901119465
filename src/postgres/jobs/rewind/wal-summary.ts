import { join } from 'node:path';
import { reasonOf } from '../../../core/basics/thrown.ts';
import type { TouchedRelation } from '../../../core/model/divergence-record.ts';
import { segmentSize, type WalRange } from '../../access/formats/wal-segments.ts';
import { describeRecords, type Waldump } from '../../access/wal/waldump.ts';

/** A relation as WAL records identify it. */
export interface FileNode {
  readonly tablespace: string;
  readonly database: string;
  readonly file: string;
}

/** Counts transactions and modified relations in the streamed output of pg_waldump. */
export class WalSummary {
  committed = 0;
  aborted = 0;
  records = 0;
  readonly #relations = new Map<string, number>();
  #rest = '';

  take(chunk: string): void {
    const lines = (this.#rest + chunk).split('\n');
    this.#rest = lines.pop() ?? '';
    for (const line of lines) this.#count(line);
  }

  /** The most modified relations come first. */
  relations(): readonly (FileNode & { readonly records: number })[] {
    return [...this.#relations]
      .map(([key, records]) => {
        const [tablespace = '', database = '', file = ''] = key.split('/');
        return { tablespace, database, file, records };
      })
      .toSorted((a, b) => b.records - a.records);
  }

  #count(line: string): void {
    const match = /^rmgr: (\w+)\s.*?, desc: (\S+)/.exec(line);
    if (match === null) return;
    this.records += 1;
    const [, manager, what] = match;
    if (manager === 'Transaction' && what?.startsWith('COMMIT')) this.committed += 1;
    if (manager === 'Transaction' && what?.startsWith('ABORT')) this.aborted += 1;
    const touched = new Set([...line.matchAll(/ rel (\d+\/\d+\/\d+)/g)].map(([, key]) => key ?? ''));
    for (const key of touched) this.#relations.set(key, (this.#relations.get(key) ?? 0) + 1);
  }
}

/**
 * Adds a WAL range to a summary. Returns a note if it may be incomplete. Reaching the end of the WAL is not a failure.
 */
export async function summarize(
  summary: WalSummary,
  { timeline, begin, end }: WalRange,
  dataDir: string,
  waldump: Waldump,
): Promise<string | undefined> {
  try {
    const segmentBytes = await segmentSize(join(dataDir, 'pg_wal'));
    if (segmentBytes === undefined) return `timeline ${timeline}: pg_wal has no segments`;
    const scan = { dataDir, segmentBytes, timeline, from: begin, until: end };
    await describeRecords(waldump, scan, (chunk) => summary.take(chunk));
    return undefined;
  } catch (error) {
    return `timeline ${timeline}: the summary is incomplete: ${reasonOf(error).slice(0, 300)}`;
  } finally {
    summary.take('\n');
  }
}

/** The record's entry for a relation whose name is unknown. */
export function unnamed({ database, file, records }: FileNode & { readonly records: number }): TouchedRelation {
  return { name: `${database}/${file}`, records };
}
