// Delays the agent's start until the volume with the data is mounted. On the bare mount point, it would clone the database
// onto the root disk, or start an outdated copy. The state directory is usually on the same volume.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { z } from 'zod';
import type { LocalConfig } from '../config/local-config.ts';
import { reasonOf } from '../core/basics/thrown.ts';
import { EXIT_UPGRADE } from '../core/model/exit-upgrade.ts';
import { AGENT_ERRORS } from '../errors/agent.ts';
import type { Problem } from '../errors/problem.ts';
import type { Log } from '../ports/log.ts';
import { postmasterAtWork } from '../postgres/access/processes/find-postmaster.ts';
import { mountPointOf } from '../postgres/observe/fitness/volume-record.ts';
import { mountPoints } from '../system/mount-points.ts';
import { storedFile } from '../system/stored-file.ts';
import { stateDirOf } from './load-config.ts';
import { logProblem } from './log/log-problem.ts';
import { notifyService } from './notify-service.ts';
import type { Place } from './prepare.ts';
import { canCreate, canonicalPath } from './state-dir.ts';

const POLL_MS = 500;
const POLLS_PER_MESSAGE = 120;
const VOLUME = z.object({ dataDir: z.string(), mountPoint: z.string() });
const FILE = storedFile({ version: 1, schema: VOLUME, ifUnreadable: 'ignore' });

/** The packaged unit has systemd create a directory outside /var/lib/postgresql. */
function recordPath(stateDir: string): string {
  return join(process.env['STATE_DIRECTORY']?.split(':')[0] ?? stateDir, 'data-volume.json');
}

/** Remembers the data directory's mount point, if the record would be readable without it. A failure is only logged. */
export async function recordDataVolume({ dataDir, stateDir, runAs }: Place, log: Log): Promise<void> {
  const path = recordPath(stateDir);
  try {
    const mountPoint = await mountPointOf(dataDir);
    // A Btrfs subvolume has its own device number without being mounted.
    if (path.startsWith(join(mountPoint, '/')) || !(await mountPoints()).includes(mountPoint)) return;
    await FILE.write(path, { dataDir, mountPoint }, runAs);
  } catch (error) {
    log.log('WARNING', `could not record the data volume in ${path}: ${reasonOf(error)}`);
  }
}

/** Waits without a limit, like a member that lacks a tablespace. The other members report this one as down meanwhile. */
export async function awaitDataVolume(config: LocalConfig, log: Log): Promise<void> {
  for (let polls = 0; ; polls += 1) {
    const problem = await missingVolume(config).catch((error: unknown) =>
      log.log('WARNING', `could not check that the data volume is mounted: ${reasonOf(error)}`),
    );
    if (!problem) break;
    if (polls === 0) await announceWait(problem, log);
    if (polls % POLLS_PER_MESSAGE === 0) logProblem(log, 'ERROR', problem);
    await sleep(POLL_MS);
  }
  process.off('SIGHUP', exitToRestart);
}

/** systemd would otherwise hold up the boot, and end the start after its timeout. From now on, it may ask for a reload. */
async function announceWait({ code, message }: Problem, log: Log): Promise<void> {
  process.on('SIGHUP', exitToRestart);
  await notifyService(`READY=1\nSTATUS=${code}: ${message}`).catch((error: unknown) =>
    log.log('WARNING', `could not notify the service manager: ${reasonOf(error)}`),
  );
}

/** Nothing runs yet, and the new configuration may name another data directory. */
function exitToRestart(): void {
  process.exit(EXIT_UPGRADE);
}

async function missingVolume(config: LocalConfig): Promise<Problem | undefined> {
  const dataDir = canonicalPath(config.postgresql.dataDir);
  const stateDir = stateDirOf(config);
  const path = recordPath(stateDir);
  const recorded = await FILE.read(path);
  const mountPoint = recorded?.dataDir === dataDir ? recorded.mountPoint : undefined;
  // A running server must not be left without an agent.
  if (
    mountPoint !== undefined &&
    (await mountPointOf(mountPoint)) !== mountPoint &&
    postmasterAtWork(dataDir) === undefined
  )
    return AGENT_ERRORS.dataVolumeMissing({ dataDir, mountPoint, path });
  // Without a record, the sign is that neither directory can be created in its usual place.
  const hasNoState = stateDir !== config.kornak.stateDir && !existsSync(stateDir);
  return hasNoState && !existsSync(dataDir) && !canCreate(dataDir)
    ? AGENT_ERRORS.dataDirMissing({ dataDir })
    : undefined;
}
