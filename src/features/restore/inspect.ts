// Opens a restored copy read-only beside the live server.
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { reasonOf } from '../../core/basics/thrown.ts';
import type { TaskProgress } from '../../core/model/task.ts';
import { RESTORE_ERRORS } from '../../errors/features/restore.ts';
import { postmasterAtWork } from '../../postgres/access/processes/find-postmaster.ts';
import { Refusal } from '../../system/refusal.ts';
import { bindBriefly } from '../../system/tcp-probe.ts';
import { writeFileIfChanged } from '../../system/write-file.ts';
import { memberAccessRules } from '../copies/access-rules.ts';
import type { CopyServer } from '../copies/copy-server.ts';
import { invalidDatabaseNotes } from './copy/invalid-databases.ts';
import type { Preparation } from './copy/prepare.ts';
import { awaitOpen, openWithLibraries, promote } from './copy/promote.ts';
import { librariesFor, type Parameters } from '../copies/server-settings.ts';
import type { Instance } from '../copies/instance.ts';
import { readRecord, writeRecord } from './records.ts';
import { type RestoreRequest, targetText } from './request.ts';
import type { Inspection } from './status.ts';
import { readCurrentLogins, readMemberTls } from './inspection-access.ts';
import { whereItFits } from './inspection-place.ts';
import { prepareSideCopy, removeSideCopy } from './side-copy.ts';

const LOOPBACK = '127.0.0.1';

export async function openInspection(local: Instance): Promise<Inspection | undefined> {
  const open = (await readRecord(local, 'inspection'))?.open;
  return open !== undefined && postmasterAtWork(open.data_dir) !== undefined ? open : undefined;
}

/** Returns the port to use. */
export async function assertCanInspect(local: Instance, { port = 0 }: RestoreRequest): Promise<number> {
  const member = local.context.name;
  if ((await openInspection(local)) !== undefined) throw new Refusal(RESTORE_ERRORS.inspectionRunning({ member }));
  return bindBriefly({ host: LOOPBACK, port }).catch(() => {
    throw new Refusal(RESTORE_ERRORS.portInUse({ port, member }));
  });
}

export async function inspect(
  local: Instance,
  request: RestoreRequest,
  progress: (now: TaskProgress) => void,
): Promise<Inspection> {
  const port = await assertCanInspect(local, request);
  await endInspection(local);
  return whereItFits(local, (placed) =>
    openCopy(placed, request, { port, progress }).catch(async (error: unknown) => {
      await endInspection(local);
      throw error;
    }),
  );
}

async function openCopy(
  local: Instance,
  request: RestoreRequest,
  { port, progress }: Required<Pick<Preparation, 'port' | 'progress'>>,
): Promise<Inspection> {
  const { context, member, scratchDir } = local;
  const { server, stopped, state } = await prepareSideCopy(local, 'inspection', request, { progress, port });
  progress({ phase: 'opening the copy' });
  const notes = await invalidDatabaseNotes(server);
  const { statements, admitsUsers } = await readCurrentLogins(local);
  const tls = await reopenReadOnly(server, state.extracted?.highestTimeline ?? 0, statements);
  const user = member.config().postgresql.superuser.username;
  const places = { port, socket_dir: server.socketDir, data_dir: server.dir };
  const account = member.runAs?.user ?? ownAccountName();
  const logins = { user, account, tls, admits_users: admitsUsers };
  const open = { member: context.name, target: request.target, stopped, notes, ...logins, ...places };
  await writeRecord(local, 'inspection', { ...state, scratchDir, open });
  const text = `a copy of the cluster at ${targetText(request.target)} is open on port ${port} of ${context.name}`;
  context.publish({ kind: 'restore.inspecting', text });
  return open;
}

/** As sudo accepts it. In a container, the user ID may have no name. */
function ownAccountName(): string {
  try {
    return userInfo().username;
  } catch {
    return `#${process.getuid?.()}`;
  }
}

/**
 * A server that is paused at the target holds the locks of unfinished transactions, such as the DROP TABLE that follows it. So the
 * copy is promoted, which aborts them, and is then started as a standby without an upstream. Returns whether it has TLS.
 */
async function reopenReadOnly(
  server: CopyServer,
  aboveTimeline: number,
  statements: readonly string[],
): Promise<boolean> {
  const { member, context } = server.local;
  const tls = await readMemberTls(server.local);
  await promote(server, aboveTimeline, statements);
  // A standby accepts the lower limit of workers only after a primary has recorded it.
  const hasLibraries = (await librariesFor(server.local, server.dir)).all.length > 0;
  const libraries = hasLibraries ? await openWithLibraries(server) : {};
  if (hasLibraries) await server.stop();
  await writeFileIfChanged({ path: join(server.dir, 'standby.signal'), mode: 0o600, owner: member.runAs }, '');
  const open = async (settings: Parameters | undefined): Promise<boolean> => {
    await server.start({
      listen_addresses: LOOPBACK,
      ...(await memberAccessRules(server.local)),
      archive_mode: 'off',
      recovery_target_timeline: 'current',
      ...libraries,
      ...settings,
    });
    await awaitOpen(server, true);
    return settings !== undefined;
  };
  return open(tls).catch((error: unknown) => {
    // A key that the copy cannot load must not cost hours of restoring.
    if (tls === undefined || server.isRunning()) throw error;
    context.log.log('WARNING', `starting the copy without TLS: ${reasonOf(error)}`);
    return open(undefined);
  });
}

/** Returns false if there was no copy. */
export function endInspection(local: Instance): Promise<boolean> {
  return removeSideCopy(local, 'inspection');
}
