// What the agent knows about the files that a server had before it lost them, and whether a look shows those files again.
import { z } from 'zod';
import type { DirectoryFacts, EntryStatus } from '../../disk/protocol.ts';
import { isSameFile } from './lost-files.ts';

export const CONTROL_FILE = 'global/pg_control';
const CATALOG = /^(\d+(_vm|_fsm|\.\d+)?|pg_filenode\.map)$/;

/** All times are wall-clock times, because they are compared with those of files. */
export const ORIGINALS = z.object({
  version: z.literal(1),
  /** The last look that found all files, and the status of the data directory, its essential entries and pg_control then. */
  completeMs: z.number(),
  entries: z.record(
    z.string(),
    z.object({ inode: z.number(), bornMs: z.number(), changedMs: z.number(), modifiedMs: z.number() }),
  ),
  /** For each entry that has left the data directory, a time by which it was gone. */
  goneMs: z.record(z.string(), z.number()),
  /** The catalogs in `global` while pg_control was missing from it. */
  catalogs: z.array(z.string()).readonly().exactOptional(),
  /** The last look that showed a change while the agent was watching. */
  watched: z.object({ atMs: z.number(), namesChanged: z.string(), controlChangedMs: z.number() }),
  /** Names changed under the running server while no agent was watching. */
  hasGap: z.literal(true).exactOptional(),
  /** Other files may have stood in their place while the server ran. */
  mayHaveHadStandIn: z.literal(true).exactOptional(),
  /** No write after this time was the server's. */
  stoppedMs: z.number().exactOptional(),
});
export type Originals = Readonly<z.output<typeof ORIGINALS>>;

export interface TimedLook {
  readonly facts: DirectoryFacts;
  readonly atMs: number;
}

function entriesOf({ directories, controlFile, controlMs = 0 }: DirectoryFacts): Record<string, EntryStatus> {
  return { ...directories, ...(controlFile && { [CONTROL_FILE]: { ...controlFile, modifiedMs: controlMs } }) };
}

/** Differs after any entry was added to the data directory or to `global`, or removed from them. */
export function namesChanged({ directories }: DirectoryFacts): string {
  return ['.', 'global'].map((name) => directories?.[name]?.changedMs).join(' ');
}

/** `complete` is the last look before the loss. Undefined if it lacks the status of an entry. */
export function originalsOf({ facts, atMs }: TimedLook): Originals | undefined {
  const entries = entriesOf(facts);
  const control = entries[CONTROL_FILE];
  if (control === undefined || ['.', ...(facts.essentials ?? [])].some((name) => !(name in entries))) return undefined;
  const watched = { atMs, namesChanged: namesChanged(facts), controlChangedMs: control.changedMs };
  return { version: 1, completeMs: atMs, entries, goneMs: {}, watched };
}

export interface Witness {
  readonly isRunning: boolean;
  /** The agent has followed the names in the directory since the previous look. */
  readonly wasWatching: boolean;
  readonly mayHaveHadStandIn: boolean;
}

/** Takes each look, up to the first one after the server's end. */
export function followOriginals(before: Originals, look: TimedLook, witness: Witness): Originals {
  if (before.stoppedMs !== undefined) return before;
  const { facts, atMs } = look;
  const hasGap =
    before.hasGap === true || (!witness.wasWatching && namesChanged(facts) !== before.watched.namesChanged);
  const catalogs = before.catalogs ?? facts.globalNames?.filter((name) => CATALOG.test(name));
  return {
    ...before,
    goneMs: { ...goneSince(before, facts), ...before.goneMs },
    ...(catalogs && { catalogs }),
    ...(hasGap ? { hasGap } : { watched: witness.wasWatching ? lastChange(before, look) : before.watched }),
    ...(witness.mayHaveHadStandIn && { mayHaveHadStandIn: true }),
    ...(!witness.isRunning && { stoppedMs: witness.wasWatching ? atMs : before.watched.atMs }),
  };
}

/** A look without a change is left out, so that the record is not written in every cycle. */
function lastChange({ watched }: Originals, { facts, atMs }: TimedLook): Originals['watched'] {
  const [names, controlChangedMs] = [namesChanged(facts), facts.controlFile?.changedMs ?? watched.controlChangedMs];
  const isSame = names === watched.namesChanged && controlChangedMs === watched.controlChangedMs;
  return isSame ? watched : { atMs, namesChanged: names, controlChangedMs };
}

/** If the data directory itself has moved, the server still reaches all of its files, because it works in that directory. */
function goneSince({ entries }: Originals, facts: DirectoryFacts): Record<string, number> {
  const now = entriesOf(facts);
  const top = now['.'];
  if (top === undefined) return {};
  return Object.fromEntries(Object.keys(entries).flatMap((name) => (name in now ? [] : [[name, top.changedMs]])));
}

/** The first name at which there is now another file. The data directory itself may be new, if its entries were moved into it. */
export function standIn({ entries }: Originals, facts: DirectoryFacts): string | undefined {
  return Object.entries(entriesOf(facts)).find(
    ([name, found]) => name !== '.' && name in entries && !isSameFile(entries[name], found),
  )?.[0];
}

export function missingInodes({ entries }: Originals, facts: DirectoryFacts): readonly number[] {
  const now = entriesOf(facts);
  return Object.entries(entries).flatMap(([name, { inode }]) => (name in now ? [] : [inode]));
}

/** The names lead to the same files again. That says nothing about their contents. */
export function areInPlace(originals: Originals, facts: DirectoryFacts): boolean {
  return missingInodes(originals, facts).length === 0 && standIn(originals, facts) === undefined;
}

/**
 * Why the server may have written to other files, if it may. After a gap, that is harmless only if crash recovery will repeat those
 * writes, which needs a stopped server that has made no checkpoint since.
 */
export function whyWritesMayBeLost(originals: Originals, facts: DirectoryFacts): string | undefined {
  if (originals.mayHaveHadStandIn === true) return 'other files may have stood in their place';
  if (originals.hasGap !== true) return undefined;
  const isRepeated =
    originals.stoppedMs !== undefined && facts.controlFile?.changedMs === originals.watched.controlChangedMs;
  return isRepeated ? undefined : 'PostgreSQL ran on while no agent was watching them';
}

/** There is no pg_control but the server's own. */
export function hasNoOtherControl({ entries }: Originals, { controlFile }: DirectoryFacts): boolean {
  return controlFile === undefined || isSameFile(entries[CONTROL_FILE], controlFile);
}

/** Someone has put a whole data directory there, or restored a backup. A mixture of old and other files is neither. */
export function isOtherData(originals: Originals, facts: DirectoryFacts): boolean {
  if (hasNoOtherControl(originals, facts)) return false;
  const base = facts.directories?.['base'];
  return facts.hasBackupLabel || (base !== undefined && !isSameFile(originals.entries['base'], base));
}
