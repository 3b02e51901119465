// The calls with which a recovery reads and moves a node's data.
import { stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { reasonOf } from '../../core/basics/thrown.ts';
import type { ReadableData, UnreadableData } from '../../core/explain/survivors.ts';
import { recordFromJson } from '../../core/layout/fields.ts';
import type { JsonRecord } from '../../core/basics/json-record.ts';
import { type Lsn, LSN_ZERO, lsnFromText, maxLsn } from '../../core/model/lsn.ts';
import { realPath } from '../../postgres/access/processes/find-postmaster.ts';
import { type ControlFile, readControlData } from '../../postgres/access/formats/control-data.ts';
import { isEmptyDirectory } from '../../postgres/access/data/data-directory.ts';
import { linksOf, relink, targetOf } from '../../postgres/access/data/linked-directories.ts';
import { assertNoMountInside, beginRelocation } from '../../postgres/access/data/relocate.ts';
import { unfinishedWork } from '../../postgres/access/data/unfinished-mark.ts';
import { readNewestTimeline } from '../../postgres/access/wal/recovery-end.ts';
import type { Deadline } from '../../system/deadline.ts';
import { mountPoints } from '../../system/mount-points.ts';
import { askProgram } from '../../system/run-program.ts';
import { ensureDirectory, readIfPresent, writeFileIfChanged } from '../../system/write-file.ts';
import { type CallContext, defineCall } from '../remote/call.ts';
import { stateDirOf } from '../render/layout.ts';

const SCANS_MAX = 3;
const POSITIONS = `SELECT pg_last_wal_replay_lsn(), pg_last_wal_receive_lsn() WHERE pg_is_in_recovery()
  UNION ALL SELECT pg_current_wal_flush_lsn(), NULL WHERE NOT pg_is_in_recovery()`;

interface Database {
  readonly dataDir: string;
  readonly binDir: string;
  readonly majorVersion: number;
}

/** `config` is the agent's copy of /config. */
export type NodeData = (ReadableData | UnreadableData) & { readonly config?: JsonRecord | undefined };

/** Answers undefined only for an empty directory, and for an unfinished clone or rewind. */
export const INSPECT_DATA = defineCall({
  name: 'read the data directory',
  user: 'postgres',
  limitMs: 3_600_000,
  async run(database: Database, context): Promise<NodeData | undefined> {
    const { dataDir, binDir } = database;
    if ((await unfinishedWork({ stateDir: stateDirOf(dataDir) })) !== undefined) return undefined;
    if (await isEmptyDirectory(dataDir)) return undefined;
    const config = recordFromJson((await readIfPresent(join(dataDir, 'patroni.dynamic.json'))) ?? '');
    const readControl = () => readControlData(join(binDir, 'pg_controldata'), dataDir, context.deadline);
    for (let scans = 1; ; scans++) {
      const file = await readControl();
      if (file.kind === 'failed') return { systemId: undefined, why: file.why };
      const { systemId, redoLsn } = file.value.control;
      const data = await readWal(database, file.value, context).catch((error: unknown) => ({
        systemId,
        why: reasonOf(error),
      }));
      // A checkpoint of a running server recycles the segments that the scan needs.
      const after = await readControl();
      if (scans === SCANS_MAX || after.kind === 'failed' || after.value.control.redoLsn === redoLsn)
        return { ...data, config };
    }
  },
});

async function readWal(database: Database, file: ControlFile, context: CallContext): Promise<ReadableData> {
  const { dataDir, binDir, majorVersion } = database;
  const { deadline, progress } = context;
  const { systemId, state, minRecoveryEndLsn, minRecoveryEndTimeline } = file.control;
  const [applied = LSN_ZERO, received] = await serverPositions(database, deadline);
  const waldump = { program: join(binDir, 'pg_waldump'), majorVersion, runAs: undefined, deadline };
  const end = await readNewestTimeline({ waldump, dataDir, onProgress: (percent) => progress(`${percent}%`) }, file);
  const timeline = Math.max(end.position.timeline, minRecoveryEndTimeline);
  return {
    ...end,
    systemId,
    applied: { timeline, lsn: maxLsn(applied, minRecoveryEndLsn) },
    received: received === undefined ? undefined : { timeline, lsn: received },
    wasPrimary: state !== 'in archive recovery' && state !== 'shut down in recovery',
  };
}

/** What a running server has applied and received. Empty if none answers. */
async function serverPositions({ dataDir, binDir }: Database, deadline: Deadline): Promise<(Lsn | undefined)[]> {
  const [port, socketDir] = (await readIfPresent(join(dataDir, 'postmaster.pid')))?.split('\n').slice(3) ?? [];
  if (!port || !socketDir) return [];
  const args = ['-XAtw', '-h', socketDir, '-p', port, '-U', 'postgres', '-c', POSITIONS];
  const row = await askProgram({ program: join(binDir, 'psql'), args, runAs: undefined, deadline });
  return row?.split('|').map((text) => lsnFromText(text.trim())) ?? [];
}

/** Runs as root, which may own the parent directories. postgres controls the links, so only its own directories move. */
export const SET_DATA_ASIDE = defineCall({
  name: 'set the old data aside',
  changes: true,
  async run(request: { readonly dataDir: string; readonly suffix: string; readonly uid: number }, { deadline }) {
    const { suffix, uid } = request;
    const dataDir = realPath(request.dataDir);
    const moves = await movesOf(dataDir, realPath(stateDirOf(request.dataDir)), suffix);
    for (const { from, to, link } of moves)
      for (const path of link ? [from, to, realPath(dirname(link))] : [from]) await assertMovable(path, uid);
    for (const { from, to, link } of moves) {
      const isMoved = link !== undefined && !(await isEmptyDirectory(to));
      if (!isMoved && (await isEmptyDirectory(from))) continue;
      const runAs = { user: 'postgres', uid, gid: (await stat(isMoved ? to : from)).gid };
      // The old database must not become a primary if somebody starts it.
      if (from === dataDir)
        await writeFileIfChanged({ path: join(from, 'standby.signal'), mode: 0o600, owner: runAs }, '');
      // The link changes first, so that a repeated call finds the destination.
      if (link !== undefined) await relink(link, to);
      if (!isMoved) await beginRelocation({ options: { runAs }, deadline }, { from, to, how: 'rename' }, []);
      await ensureDirectory(from, runAs);
    }
  },
});

/** A linked pg_wal or tablespace moves too, because a clone needs its place. The data directory comes last. */
async function movesOf(dataDir: string, stateDir: string, suffix: string) {
  const moves: { readonly from: string; readonly to: string; readonly link?: string }[] = [];
  for (const link of await linksOf(dataDir)) {
    const target = realPath(await targetOf(link));
    const from = target.replace(/\.before-recovery-\w+$/, '');
    if (!from.startsWith(`${dataDir}/`)) moves.push({ link, from, to: from === target ? from + suffix : target });
  }
  return moves.concat([stateDir, dataDir].map((from) => ({ from, to: from + suffix })));
}

async function assertMovable(path: string, uid: number): Promise<void> {
  if (await isEmptyDirectory(path)) return;
  await assertNoMountInside(path);
  if ((await mountPoints()).includes(path) || (await stat(path)).uid !== uid)
    throw new Error(`${path} is a mount point, or does not belong to postgres; move its contents yourself`);
}
