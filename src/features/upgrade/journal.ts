// A member's record of its part in an upgrade. It shares one file with the agent's hold, so that both change at once.
import { z } from 'zod';
import type { UpgradeHold } from '../../core/model/local-postgres.ts';
import { readUpgradeFile, writeUpgradeFile } from '../../system/upgrade-file.ts';
import type { Instance } from '../copies/instance.ts';
import { type Version, VERSION } from './protocol.ts';

const JOURNAL = z.object({
  id: z.string(),
  role: z.enum(['primary', 'replica', 'kept']),
  /**
   * - prepared: the old version is running.
   * - held: it has stopped at the primary's last checkpoint, and the new directory may be partly built.
   * - linked: the new directory is complete and on disk.
   * - switching: the upgrade is committed, and the directories are being exchanged.
   * - switched: only the old files are left to remove.
   * - discarding: the kept member's data is being removed.
   */
  stage: z.enum(['prepared', 'held', 'linked', 'switching', 'switched', 'discarding']),
  from: VERSION,
  to: VERSION,
  /** Directories outside the data directory. Known from `held` on. */
  tablespaces: z.array(z.string()),
  walHome: z.string().optional(),
  stoppedAt: z.string().optional(),
  /** Debian's configuration directory, once it has been copied. The copy takes effect with the new version. */
  configCopiedFrom: z.string().optional(),
});
export type Journal = Readonly<z.infer<typeof JOURNAL>>;

/** A member whose programs need not be known. */
export type UpgradingMember = Omit<Instance, 'binaries'>;

export async function readJournal({ dataDir }: UpgradingMember): Promise<Journal | undefined> {
  return JOURNAL.optional().parse((await readUpgradeFile(dataDir))?.journal);
}

export async function writeJournal(local: UpgradingMember, journal: Journal): Promise<void> {
  const { from, to, stage } = journal;
  const isNew = stage === 'switching' || stage === 'switched' || stage === 'discarding';
  await write(local, isNew ? [to, from] : [from, to], journal, isNew ? journal.configCopiedFrom : undefined);
}

/** Ends the hold. `current` is the cluster's version. */
export async function closeJournal(local: UpgradingMember, current: Programs, configMovedFrom?: string): Promise<void> {
  await write(local, [current], undefined, configMovedFrom);
}

/** Makes the agent clone with these programs, and run them on data of their version. */
export async function recordPrograms(
  local: UpgradingMember,
  current: Programs,
  configMovedFrom?: string,
): Promise<void> {
  await write(local, [current], await readJournal(local), configMovedFrom);
}

type Programs = Pick<Version, 'major' | 'bin_dir'>;

async function write(
  { dataDir, member }: UpgradingMember,
  versions: readonly [Programs, ...Programs[]],
  journal: Journal | undefined,
  configMovedFrom: string | undefined,
): Promise<void> {
  const before = await readUpgradeFile(dataDir);
  const binDirs = {
    ...before?.binDirs,
    ...Object.fromEntries(versions.map(({ major, bin_dir: dir }) => [major, dir])),
  };
  await writeUpgradeFile(dataDir, member.runAs, {
    major: versions[0].major,
    binDirs,
    configMovedFrom: configMovedFrom ?? before?.configMovedFrom,
    hold: journal && holdOf(journal),
    journal,
  });
}

function holdOf({ stage, role }: Journal): UpgradeHold | undefined {
  if (stage === 'prepared' || stage === 'switched') return undefined;
  return role === 'kept' ? 'kept' : 'upgrading';
}
