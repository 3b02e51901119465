// A clone from the repository. The agent runs the script, so that it outlives the feature host. This keeps its operation record.
import { join, normalize } from 'node:path';
import type { RunningOperation } from '../../../client/record/operation.ts';
import { BACKUP_SCRIPTS } from '../../../config/features/backup-commands.ts';
import { TIMEOUT_MS_MAX } from '../../../config/features/backup.ts';
import { lastRestore } from '../../../core/model/restore.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { walDirectory } from '../../../postgres/jobs/directories/clone-tablespaces.ts';
import { poll } from '../../../system/deadline.ts';
import { exists, readIfPresent, removeFile } from '../../../system/write-file.ts';
import { featureProblem } from '../../host/problem-of.ts';
import { CLONED, type CloneSource, cloneScript, RESTORED } from '../member/scripts.ts';
import type { BackupContext, RepositorySetup } from '../member/repository-setup.ts';
import { recordAt } from '../records.ts';

/** The agent waits 20 s for the script. */
const QUEUE_MS = 10_000;
const POLL_MS = 250;
/** How long PostgreSQL may be stopped before the clone no longer counts as replaying the archive. */
const STOPPED_MS = 60_000;

/** If the agent is asking for a clone, answers it, and returns once the repository is no longer read. */
export async function serveClone(first: RepositorySetup, second: RepositorySetup): Promise<void> {
  const { context } = first;
  if (!context.settings().clonesReplicas || !context.cluster().isCurrent) return;
  const pid = await cloningProcess(context);
  if (pid === undefined) return;
  for (const each of [first, second]) if (each.isConfigured) await each.repository().catch(() => undefined);
  const setup = [first, second].find((each) => each.isConfigured && 'label' in cloneSource(each)) ?? first;
  const answer = (source: CloneSource) => first.put(BACKUP_SCRIPTS.clone, cloneScript(setup.context.dir, source));
  const source = cloneSource(setup);
  if ('whyNot' in source) return void (await answer(source));
  const request = {
    detail: `from backup ${source.label}${setup.isPaired ? ` in the ${setup.name} repository` : ''}`,
    requestedBy: `the agent of ${context.name}`,
    waitMs: QUEUE_MS,
  };
  let isAnswered = false;
  try {
    await context.operations.run({ kind: 'clone', ...request }, async (operation) => {
      // Only the agent can stop the script.
      await operation.passPointOfNoReturn();
      await removeFile(join(setup.context.dir, RESTORED));
      await answer(source);
      isAnswered = true;
      await follow(setup, operation, pid);
    });
  } catch (error) {
    if (!isAnswered) await answer({ whyNot: featureProblem('backup', error).message });
    throw error;
  }
}

/** The process that waits for the script or runs it. */
async function cloningProcess({ dir }: BackupContext): Promise<number | undefined> {
  const script = join(dir, BACKUP_SCRIPTS.clone);
  const pid = Number(await readIfPresent(`${script}.pid`));
  const words = pid > 0 ? await readIfPresent(`/proc/${pid}/cmdline`).catch(() => undefined) : undefined;
  return words?.split('\0').some((word) => normalize(word) === script) === true ? pid : undefined;
}

async function follow(setup: RepositorySetup, operation: RunningOperation, pid: number): Promise<void> {
  const { context, member } = setup;
  const deadline = setup.deadline(context.settings().timeoutMs ?? TIMEOUT_MS_MAX, operation.signal);
  const until = async (phase: string, hasEnded: () => Promise<boolean>): Promise<void> => {
    operation.progress({ phase });
    if ((await poll(async () => (await hasEnded()) || undefined, POLL_MS, deadline)) === undefined)
      throw new KornakError(BACKUP_ERRORS.timedOut({ operation: 'the clone' }));
  };
  await until('restoring files', async () => !(await exists(`/proc/${pid}`)));
  if (!(await exists(join(context.dir, RESTORED))))
    throw new KornakError(
      BACKUP_ERRORS.failed({ command: 'restore', detail: `see the log of the agent of ${context.name}` }),
    );
  let activeAtMs = context.clock.bootMs();
  await until('replaying the archive', async () => {
    if (['starting', 'running'].includes(member.status()?.state ?? '')) activeAtMs = context.clock.bootMs();
    const isAbandoned =
      context.clock.bootMs() - activeAtMs > STOPPED_MS || (await cloningProcess(setup.feature)) !== undefined;
    return isAbandoned || !(await exists(join(context.dir, CLONED)));
  });
}

/** Timelines start over with a major upgrade, so the timeline does not show that a backup is of the old version. */
function isArchiveOutdated(context: BackupContext): boolean {
  const { view } = context.cluster();
  if (view === undefined || lastRestore(view)?.replacedSystemId === undefined) return false;
  return (context.keys.get('archive')?.revision ?? 0) < view.initialize.revision;
}

function cloneSource({ context, member, problem }: RepositorySetup): CloneSource {
  const { postgresql } = member.config();
  const { view } = context.cluster();
  const archive = isArchiveOutdated(context) ? undefined : recordAt(context.keys, 'archive');
  const leader = view?.members.find(({ name }) => name === view.leader?.name);
  const parameters = { ...view?.config.value?.parameters, ...postgresql.parameters, ...postgresql.recoveryConf };
  if (problem !== undefined) return { whyNot: problem.message };
  if (parameters['restore_command'] !== undefined)
    return { whyNot: BACKUP_ERRORS.ownRestoreCommand({ member: context.name }).message };
  if (archive === undefined || archive.clone_from === null || archive.timeline !== leader?.data.timeline)
    return { whyNot: 'no backup with a complete WAL archive is known' };
  return { label: archive.clone_from, walDir: walDirectory(postgresql.basebackupArguments)[0] };
}
