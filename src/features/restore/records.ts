// The files in which a member records its restores. Each is written durably before the step that it announces.
import { join } from 'node:path';
import { recordFromJson } from '../../core/layout/fields.ts';
import type { JsonRecord } from '../../core/model/json-record.ts';
import type { NewData } from '../../core/stop/writes.ts';
import type { Problem } from '../../errors/problem.ts';
import { readIfPresent, removeFile, writeFileIfChanged } from '../../system/write-file.ts';
import type { Move } from '../copies/exchange.ts';
import type { Host } from '../copies/host.ts';
import type { ArchiveMove } from './archive-move.ts';
import type { RestoreRequest } from './request.ts';
import type { Inspection, LastSwitch } from './status.ts';

/** A copy that has been extracted, and how to recover it. */
export interface Extracted {
  readonly backup: string;
  /** The size of the backup. Absent in journals before version 0.5.0. */
  readonly bytes?: number;
  readonly systemId: string;
  readonly timeline: number;
  /** The highest timeline number in the archive. */
  readonly highestTimeline: number;
  readonly restoreCommand: string;
  readonly segmentBytes: number;
  /** LSNs as text. */
  readonly startLsn: string;
  readonly endLsn: string;
  readonly mustPass: string;
  readonly hasGap: boolean;
  /** An older backup is tried if the target is not found. */
  readonly hasFallback: boolean;
  /** The original may keep running. Absent in journals of version 0.2.0. */
  readonly isSeparate?: boolean;
  readonly archiveMoves?: readonly ArchiveMove[] | undefined;
  /** If replay passes this position, an earlier restore has discarded the target. */
  readonly discarded?: { readonly beyond: string; readonly problem: Problem } | undefined;
}

/** The result of comparing the roles of a copy with those of the cluster. */
export interface Passwords {
  /** The current passwords that the copy gets. Absent if they could not be read. */
  readonly kept?: readonly { readonly name: string; readonly verifier: string | null }[];
  readonly notes: readonly string[];
}

/** The state of a parked copy. */
export interface CopyState {
  readonly label: string;
  /** Undefined if the copy is data that an earlier restore replaced. Such a copy is never deleted. */
  readonly request?: RestoreRequest | undefined;
  /** For such data: the restore that replaced it. */
  readonly undone?: LastSwitch;
  /** The usual places of its tablespaces. */
  readonly tablespaces: readonly string[];
  /** The backups from which the target was not reached. */
  readonly missed: readonly string[];
  readonly extracted?: Extracted | undefined;
  /** Only for a restore in place. They are stored because a stopped cluster cannot be asked again. */
  readonly passwords?: Passwords;
}

export interface Journal extends CopyState {
  readonly id: string;
  readonly hadPrimary: boolean;
  /** How far the member's own data has been given up to make room. */
  readonly overwritten?: 'begun' | 'done';
  readonly stopped?: string;
  readonly notes?: readonly string[] | undefined;
  /** Set once the cluster has stopped: the copy's new timeline must be higher. */
  readonly aboveTimeline?: number;
  /** Set once the copy is promoted and shut down. Moves before `done` are applied, and the one at `done` may be. */
  readonly exchange?: { readonly moves: readonly Move[]; readonly done: number } | undefined;
  readonly promoted?: NewData & { readonly previous: number | null };
}

interface Records {
  readonly journal: Journal;
  readonly last: LastSwitch;
  /** The /config in a backup that was restored into an empty cluster. Setup reads it. */
  readonly original: { readonly config: JsonRecord };
  readonly inspection: CopyState & { readonly open?: Inspection; readonly scratchDir?: string | undefined };
}

type Place = Pick<Host, 'context' | 'member'>;

export async function readRecord<Name extends keyof Records>(
  { context }: Place,
  name: Name,
): Promise<Records[Name] | undefined> {
  const { version, ...record } = recordFromJson((await readIfPresent(join(context.dir, `${name}.json`))) ?? '') ?? {};
  return version === 1 ? (record as unknown as Records[Name]) : undefined;
}

/** Deletes the file if `record` is undefined. */
export async function writeRecord<Name extends keyof Records>(
  { context, member }: Place,
  name: Name,
  record: Records[Name] | undefined,
): Promise<void> {
  const path = join(context.dir, `${name}.json`);
  if (record === undefined) await removeFile(path);
  else await writeFileIfChanged({ path, mode: 0o600, owner: member.runAs }, JSON.stringify({ version: 1, ...record }));
}
