// The files in which a member records its restores. Each is written durably before the step that it announces.
//
// What earlier releases stored:
// - Kornak 0.2: a journal has no `undone` or `extracted.isSeparate`, and the last switch no `system_id` or `leader_position`.
// - Kornak 0.4 and older: no `extracted.bytes`.
// - The inspection of Kornak 0.7 and older has no `tls`, and its copy accepts none. That of 0.8 and older has no `admits_users`.
import { join } from 'node:path';
import { z } from 'zod';
import { isRecord, type JsonRecord } from '../../core/basics/json-record.ts';
import type { NewData } from '../../core/stop/writes.ts';
import { RESTORE_ERRORS } from '../../errors/features/restore.ts';
import type { Problem } from '../../errors/problem.ts';
import { Refusal } from '../../system/refusal.ts';
import { type Contents, type StoredFile, storedFile } from '../../system/stored-file.ts';
import type { Instance } from '../copies/instance.ts';
import { LEFTOVERS } from '../feature.ts';
import type { ArchiveMove } from './archive-move.ts';
import type { RestoreRequest } from './request.ts';
import { type Inspection, LAST_SWITCH, type LastSwitch } from './status.ts';

/** A copy that has been extracted, and how to recover it. */
export interface Extracted {
  readonly backup: string;
  /** The size of the backup. */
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
  /** The original may keep running. */
  readonly isSeparate?: boolean;
  readonly archiveMoves?: readonly ArchiveMove[] | undefined;
  /** Says that the archive may lack the original's last commits. */
  readonly endNote?: string | undefined;
  /** If replay passes this position, an earlier restore has discarded the target. */
  readonly discarded?: { readonly beyond: string; readonly problem: Problem } | undefined;
}

/** The result of comparing the roles of a copy with those of the cluster. */
export interface Passwords {
  /** The current passwords that the copy gets. Absent if they could not be read. */
  readonly kept?: readonly { readonly name: string; readonly verifier: string | null }[];
  /** What keeps out those whom the primary refuses. Absent if it was not asked, as by Kornak 0.13 and older. */
  readonly statements?: readonly string[];
  readonly notes: readonly string[];
}

/** A part that is checked only to be an object, and is stored again as it is. */
const part = <Part>(): z.ZodType<Part, Part> => z.custom<Part>(isRecord);
const TEXTS = z.array(z.string()).readonly();
const MOVE = z.object({ from: z.string(), to: z.string(), link: z.string().exactOptional() });

/** The state of a parked copy. */
const COPY_STATE = z.object({
  label: z.string(),
  /** Undefined if the copy is data that an earlier restore replaced. Such a copy is never deleted. */
  request: part<RestoreRequest>().optional(),
  /** For such data: the restore that replaced it. */
  undone: part<LastSwitch>().optional(),
  /** The usual places of its tablespaces. */
  tablespaces: TEXTS.default([]),
  /** The backups from which the target was not reached. */
  missed: TEXTS,
  extracted: part<Extracted>().optional(),
  /** Only for a restore in place. They are stored because a stopped cluster cannot be asked again. */
  passwords: part<Passwords>().optional(),
});
const JOURNAL = COPY_STATE.extend({
  id: z.string(),
  hadPrimary: z.boolean(),
  /** How far the member's own data has been given up to make room. */
  overwritten: z.enum(['begun', 'done']).optional(),
  stopped: z.string().optional(),
  notes: TEXTS.optional(),
  /** Set once the cluster has stopped: the copy's new timeline must be higher. */
  aboveTimeline: z.int().optional(),
  /** Set once the copy is promoted and shut down. Moves before `done` are applied, and the one at `done` may be. */
  exchange: z.object({ moves: z.array(MOVE).readonly(), done: z.int().min(0) }).optional(),
  promoted: part<NewData & { readonly previous: number | null }>().optional(),
});
const INSPECTED = COPY_STATE.extend({ open: part<Inspection>().optional(), scratchDir: z.string().optional() });

export type CopyState = Readonly<z.output<typeof COPY_STATE>>;
export type Journal = Readonly<z.output<typeof JOURNAL>>;

interface Records {
  readonly journal: Journal;
  readonly last: LastSwitch;
  /** The /config in a backup that was restored into an empty cluster. Setup reads it. */
  readonly original: { readonly config: JsonRecord };
  readonly inspection: z.output<typeof INSPECTED>;
  /** The copy that tables are restored from. The host starts a feature that has this file. */
  readonly [LEFTOVERS]: z.output<typeof INSPECTED>;
}

/** Only the journal says which directory holds the member's data during an exchange, so nothing may replace an unreadable one. */
export const RESTORE_FILES: { readonly [Name in keyof Records]: StoredFile<Records[Name]> } = {
  journal: storedFile({ version: 1, schema: JOURNAL, ifUnreadable: RESTORE_ERRORS.unreadableJournal }),
  last: storedFile({ version: 1, schema: LAST_SWITCH, ifUnreadable: 'ignore' }),
  original: storedFile({ version: 1, schema: z.object({ config: part<JsonRecord>() }), ifUnreadable: 'ignore' }),
  inspection: storedFile({ version: 1, schema: INSPECTED, ifUnreadable: 'ignore' }),
  [LEFTOVERS]: storedFile({ version: 1, schema: INSPECTED, ifUnreadable: 'ignore' }),
};

type Place = Pick<Instance, 'context' | 'member'>;

export function readRecord<Name extends keyof Records>(place: Place, name: Name): Promise<Records[Name] | undefined> {
  return RESTORE_FILES[name].read(join(place.context.dir, `${name}.json`));
}

/** For the status and an abort, which must work without the journal. */
export function journalIfReadable(place: Place): Promise<Journal | undefined> {
  return readRecord(place, 'journal').catch((error: unknown) => {
    if (error instanceof Refusal) return undefined;
    throw error;
  });
}

/** Deletes the file if `record` is undefined. */
export function writeRecord<Name extends keyof Records>(
  { context, member }: Place,
  name: Name,
  record: Contents<Records[Name]> | undefined,
): Promise<void> {
  return RESTORE_FILES[name].write(join(context.dir, `${name}.json`), record, member.runAs);
}
