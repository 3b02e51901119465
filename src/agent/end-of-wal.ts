// Where a member's WAL ends, for an operator who must choose the member to promote.
import { type Lsn, lsnToText } from '../core/model/lsn.ts';
import { type PostgresOptions, programIn } from '../postgres/access/base/options.ts';
import { type ControlFile, readControlData } from '../postgres/access/formats/control-data.ts';
import { findMemberBinaries } from '../postgres/access/programs/binaries.ts';
import { readNewestTimeline } from '../postgres/access/wal/recovery-end.ts';
import type { Deadline } from '../system/deadline.ts';

/** All WAL since the last restartpoint is read. */
export const READ_WAL_MS = 3_600_000;

interface WalEnd {
  readonly lsn: Lsn;
  readonly text: string;
  /** The control file says that replay has come this far. */
  readonly replayedLsn: Lsn;
}

/** The control file is not enough: it does not record WAL that was received and not yet replayed. Throws if the end is unknown. */
export async function endOfWal(
  options: Pick<PostgresOptions, 'dataDir' | 'binDir' | 'binNames' | 'runAs'>,
  deadline: Deadline,
): Promise<WalEnd> {
  const { dataDir, runAs } = options;
  const found = await findMemberBinaries(options, deadline);
  if (found.kind === 'missing') throw new Error(found.why);
  const { dir, majorVersion } = found.binaries;
  const readControl = async (): Promise<ControlFile> => {
    const file = await readControlData(programIn(dir, 'pg_controldata', options), dataDir, deadline);
    if (file.kind === 'failed') throw new Error(file.why);
    return file.value;
  };
  const file = await readControl();
  const waldump = { program: programIn(dir, 'pg_waldump', options), majorVersion, runAs, deadline };
  const { position } = await readNewestTimeline({ waldump, dataDir, onProgress: () => undefined }, file);
  if ((await readControl()).control.redoLsn !== file.control.redoLsn)
    throw new Error('a checkpoint may have removed WAL while it was being read, which should not recur');
  const text = `timeline ${position.timeline}, LSN ${lsnToText(position.lsn)}`;
  return { lsn: position.lsn, text, replayedLsn: file.control.minRecoveryEndLsn };
}
