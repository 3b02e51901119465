// How much of the machine a restore uses: all of it if the member's PostgreSQL is down, and little beside that server.
import { freemem } from 'node:os';
import { join } from 'node:path';
import { MIB, GIB } from '../../../core/basics/magnitudes.ts';
import { postmasterAtWork, realPath } from '../../../postgres/access/processes/find-postmaster.ts';
import { volumeOf } from '../../../system/disk-space.ts';
import { readHardware } from '../../admin/hardware.ts';
import { configuredParameter, type Instance } from '../../copies/instance.ts';
import type { Parameters } from '../../copies/server-settings.ts';
import type { RestoreRequest } from '../request.ts';

export interface Machine {
  /** No other server needs it. */
  readonly isIdle: boolean;
  readonly cores: number;
  readonly memoryBytes: number;
  readonly availableBytes: number;
}

interface Replay {
  /** The size of the backup and the WAL. Larger buffers would stay empty. */
  readonly bytes: number;
  readonly walFreeBytes: number;
}

const PROCESSES_MAX = 32;

/** The member's server may start at any time during an inspection or a drill. */
export async function machineFor({ member }: Instance, request: RestoreRequest | undefined): Promise<Machine> {
  const { cores, memoryBytes } = await readHardware(member.dataDir);
  const isIdle = request?.inspect !== true && postmasterAtWork(realPath(member.dataDir)) === undefined;
  return { isIdle, cores, memoryBytes, availableBytes: Math.min(memoryBytes, freemem()) };
}

export function minProcessesOn({ isIdle, cores }: Machine): number | undefined {
  return isIdle ? Math.min(PROCESSES_MAX, Math.ceil(cores)) : undefined;
}

export function sizedSettings({ isIdle, memoryBytes, availableBytes }: Machine, replay: Replay): Parameters {
  const share = isIdle ? Math.min(memoryBytes / 4, availableBytes / 2) : Math.min(GIB, availableBytes / 16);
  return {
    shared_buffers: megabytes(Math.min(share, replay.bytes)),
    // Each restartpoint writes all dirty buffers.
    ...(isIdle && {
      max_wal_size: megabytes(Math.min(16 * GIB, replay.walFreeBytes / 4)),
      checkpoint_timeout: '30min',
    }),
  };
}

function megabytes(bytes: number): string {
  return `${Math.max(128, Math.floor(bytes / MIB))}MB`;
}

/** The settings that speed up the replay on the copy in `dir`. It reads ahead only if the member is configured to. */
export async function replayTuning(
  local: Instance,
  request: RestoreRequest,
  dir: string,
  bytes: number,
): Promise<Parameters> {
  const { freeBytes: walFreeBytes } = await volumeOf(join(dir, 'pg_wal'));
  const readsAhead = /^(on|try|true)$/i.test(configuredParameter(local, 'recovery_prefetch'));
  return {
    ...sizedSettings(await machineFor(local, request), { bytes, walFreeBytes }),
    ...(readsAhead && local.binaries.majorVersion >= 15 && { recovery_prefetch: 'try' }),
  };
}
