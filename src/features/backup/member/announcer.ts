// Publishes what the watcher knows: keys in etcd for the other members, and events for the operator.
import { lsnToText } from '../../../core/model/lsn.ts';
import { isNeverLeader } from '../../../core/model/tags.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import type { Problem } from '../../../errors/problem.ts';
import type { HeldKey } from '../../feature.ts';
import { gapToText } from '../../repository/coverage.ts';
import { currentBackup } from '../archive/listing.ts';
import { isSuspended } from '../archive/suspension.ts';
import type { Watcher } from '../archive/watcher.ts';
import { putRecord, RECORD_VERSION, recordAt } from '../records.ts';
import { hasOwnRestoreCommand } from './server-facts.ts';
import type { BackupContext, RepositorySetup } from './repository-setup.ts';

const MEMBER_TTL_MS = 30_000;
/** How long a member that has just started may take to announce itself. */
const SILENT_MEMBER_MS = 30_000;

/** The running members that a failover could promote. */
export function possibleLeaders(context: BackupContext): readonly string[] {
  const members = context.cluster().view?.members ?? [];
  return members
    .filter(({ data }) => data.state === 'running' && !isNeverLeader(data.tags ?? {}))
    .map(({ name }) => name);
}

export class Announcer {
  readonly #setup: RepositorySetup;
  readonly #watcher: Watcher;
  #announced: { readonly code: string | undefined; readonly key: HeldKey } | undefined;
  #silent: { readonly member: string | undefined; readonly sinceMs: number } | undefined;
  /** The code of the last event of each kind, which is not repeated. */
  readonly #reported = new Map<string, string | undefined>();

  constructor(setup: RepositorySetup, watcher: Watcher) {
    this.#setup = setup;
    this.#watcher = watcher;
  }

  async publish(): Promise<void> {
    this.#reportMember();
    this.#reportArchive();
    if (!this.#setup.context.cluster().isCurrent) return;
    this.#reportSilentMember();
    await this.#announceMember();
    await this.#announceArchive();
  }

  async #announceMember(): Promise<void> {
    const { keys, name } = this.#setup.context;
    const { problem, inspection } = this.#watcher;
    if (problem === undefined && inspection === undefined) return;
    // Details such as request IDs change with every attempt, so only the code is compared.
    const code = problem?.code;
    if (this.#announced?.key.lost.aborted === false && this.#announced.code === code) return;
    await this.#announced?.key.release();
    await putRecord(keys, `members/${name}`, undefined);
    const key = await keys.hold(
      `members/${name}`,
      { version: RECORD_VERSION, problem: problem ?? null },
      MEMBER_TTL_MS,
    );
    this.#announced = key && { code, key };
  }

  async #announceArchive(): Promise<void> {
    const { facts, progress, inspection, isInspected, problem } = this.#watcher;
    // Until the gaps are filled, the members must keep the WAL that the previous primary had not archived.
    if (facts?.timeline === undefined || progress === undefined || inspection === undefined || !isInspected) return;
    const isHealthy = problem === undefined && !progress.status.failing && !isSuspended(this.#setup);
    await putRecord(this.#setup.context.keys, 'archive', {
      timeline: facts.timeline,
      archived_lsn: lsnToText(inspection.awaited?.fromLsn ?? progress.archivedLsn),
      clone_from: (isHealthy ? currentBackup(inspection.coverage) : undefined) ?? null,
    });
  }

  #reportMember(): void {
    const { context, state } = this.#setup;
    const { facts, progress, problem, isArchiving } = this.#watcher;
    // A replica that waits for the primary to create the stanza has nothing to report.
    const isWaiting = progress === undefined && problem?.code === BACKUP_ERRORS.noStanza.code && !state.has_backups;
    if (!isWaiting) this.#report('backup.unavailable', problem, ['backup.available', 'backups are available']);
    if (facts !== undefined && isArchiving && this.#setup.name === 'first' && hasOwnRestoreCommand(facts, context.dir))
      this.#report('backup.own_restore_command', BACKUP_ERRORS.ownRestoreCommand({ member: context.name }));
  }

  #reportArchive(): void {
    const { progress, inspection, isInspected, archiveProblem } = this.#watcher;
    if (progress === undefined || !isInspected) return;
    if (isSuspended(this.#setup)) return;
    this.#report('archive.failing', archiveProblem, ['archive.recovered', 'WAL archiving works again']);
    this.#report('archive.fill_failed', inspection?.awaited?.problems[0]);
    const gap = inspection?.coverage.gaps.findLast(({ is_covered: isCovered }) => !isCovered);
    this.#report('archive.gap', gap && BACKUP_ERRORS.walMissing({ detail: gapToText(gap) }));
  }

  /** Patroni ignores kornak.backup. The primary reports such a member, or the replicas do if it leads. */
  #reportSilentMember(): void {
    const { context, isPrimary } = this.#setup;
    const member = possibleLeaders(context)
      .filter((name) => name !== context.name && (isPrimary || name === context.cluster().view?.leader?.name))
      .find((name) => recordAt(context.keys, `members/${name}`) === undefined);
    const nowMs = context.clock.bootMs();
    if (this.#silent === undefined || this.#silent.member !== member) this.#silent = { member, sinceMs: nowMs };
    const isLasting = member !== undefined && nowMs - this.#silent.sinceMs >= SILENT_MEMBER_MS;
    this.#report('backup.member_not_ready', isLasting ? BACKUP_ERRORS.memberCannotArchive({ member }) : undefined);
  }

  #report(kind: string, problem: Problem | undefined, ended?: readonly [kind: string, text: string]): void {
    const { context } = this.#setup;
    if (this.#reported.get(kind) === problem?.code) return;
    this.#reported.set(kind, problem?.code);
    if (problem !== undefined) context.publish({ kind, text: problem.message, problem });
    else if (ended !== undefined) context.publish({ kind: ended[0], text: ended[1] });
  }
}
