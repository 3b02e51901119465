// The runs that nobody asks for: schedules, the first backup, a backup after a gap, an expiry that had to wait, and the care of kept backups.
import { backOffMs } from '../../../core/model/back-off.ts';
import { isScheduleDeferred, runIfDue } from '../../schedule.ts';
import type { Inspection } from '../archive/inspect.ts';
import { isSuspended, needsFullBackup } from '../archive/suspension.ts';
import { takeBackup } from './backup.ts';
import { reasonForBackup } from './choices.ts';
import { drill, drillNextKept } from './drill.ts';
import { expireOnRequest, isExpiryDue } from './expire.ts';
import { type JobKind, runAutomatically, runningJobs, type Service, type Work } from './start.ts';
import { verify } from './verify.ts';
import { areMarksDue, markPeriods } from './keep.ts';

/** In the order in which they run if several are due. */
export const SCHEDULES = ['full', 'diff', 'incr', 'verify', 'drill'] as const;

/** Leaves an operator who has just turned backups on the time to finish the rolling restart. */
const FIRST_BACKUP_DELAY_MS = 60_000;
/** A backup that fails at its end has read the whole database, so it must not be repeated all day. */
const RETRY_MS = { first: 60_000, max: 86_400_000 };
const EXPIRY_RETRY_MS = 3_600_000;

export class Automatic {
  readonly #service: Service;
  #expiryNotBeforeMs = 0;
  #marksNotBeforeMs = 0;
  /** The inspection in which missing marks were last looked for. A change of settings causes a new one. */
  #marksChecked: Inspection | undefined;
  #need: { notBeforeMs: number; attempts: number } | undefined;
  /** When a backup last ran because the previous one was unusable. */
  #repairedAtMs = Number.NEGATIVE_INFINITY;

  constructor(service: Service) {
    this.#service = service;
  }

  async run(): Promise<void> {
    const { context } = this.#service.setup;
    for (const name of SCHEDULES) {
      // A schedule that comes due meanwhile is caught up later.
      if (!this.#canRun()) return;
      const { schedule } = context.settings();
      const [kind, work]: readonly [JobKind, Work] =
        name === 'verify'
          ? [name, verify]
          : name === 'drill'
            ? [name, (operation) => drill(operation, {})]
            : ['backup', (operation) => takeBackup(operation, { type: name })];
      const when = { cron: schedule[name], timeZone: schedule.timeZone };
      await runIfDue(context, name, when, () => runAutomatically(this.#service, kind, work));
    }
    if (this.#canRun()) await this.#backUpIfNeeded();
    if (this.#canRun()) await this.#expireIfDue();
    if (this.#canRun()) await this.#markIfDue();
    if (this.#canRun()) await this.#drillKeptIfDue();
  }

  /** An expiry stores the marks too, but the next one may be days away. */
  async #markIfDue(): Promise<void> {
    const { clock } = this.#service.setup.context;
    const { inspection } = this.#service.watcher;
    if (inspection === undefined || inspection === this.#marksChecked || clock.bootMs() < this.#marksNotBeforeMs)
      return;
    this.#marksChecked = inspection;
    if (areMarksDue(this.#service, inspection) && !(await runAutomatically(this.#service, 'keep', markPeriods)))
      this.#marksNotBeforeMs = clock.bootMs() + EXPIRY_RETRY_MS;
  }

  /** One kept backup for each scheduled drill, however many there are. A failure uses up the turn. */
  async #drillKeptIfDue(): Promise<void> {
    const { context, state } = this.#service.setup;
    const { drill: cron, timeZone } = context.settings().schedule;
    const when = { cron: (state.kept ?? []).length > 0 ? cron : undefined, timeZone };
    await runIfDue(context, 'kept', when, () =>
      runAutomatically(this.#service, 'drill', drillNextKept).then(() => true),
    );
  }

  async #expireIfDue(): Promise<void> {
    const { clock } = this.#service.setup.context;
    if (clock.bootMs() < this.#expiryNotBeforeMs || !isExpiryDue(this.#service)) return;
    const before = this.#service.setup.state.expired_after;
    await runAutomatically(this.#service, 'expire', (operation) => expireOnRequest(operation, {}));
    if (this.#service.setup.state.expired_after === before) this.#expiryNotBeforeMs = clock.bootMs() + EXPIRY_RETRY_MS;
  }

  #canRun(): boolean {
    const { isPrimary, context } = this.#service.setup;
    return (
      isPrimary &&
      !isSuspended(this.#service.setup) &&
      context.cluster().isCurrent &&
      this.#service.watcher.isArchiving &&
      !isScheduleDeferred(context) &&
      runningJobs(context).length === 0
    );
  }

  #reason({ coverage, catalog }: Inspection): ReturnType<typeof reasonForBackup> {
    if (needsFullBackup(this.#service.setup)) return 'gap';
    const reason = reasonForBackup(coverage);
    // A major upgrade has left the repository without a backup of the current data.
    if (catalog.earlier !== undefined) return reason;
    const { full, diff, incr } = this.#service.setup.context.settings().schedule;
    // With every schedule off, the operator decides when the first backup runs.
    return reason === 'first' && (full ?? diff ?? incr) === undefined ? undefined : reason;
  }

  async #backUpIfNeeded(): Promise<void> {
    const { clock } = this.#service.setup.context;
    const { inspection, isInspected, problem, archiveProblem } = this.#service.watcher;
    if (inspection === undefined || !isInspected || problem !== undefined || archiveProblem !== undefined) return;
    const reason = this.#reason(inspection);
    if (reason === undefined) {
      this.#need = undefined;
      return;
    }
    const notBeforeMs =
      reason === 'first' ? clock.bootMs() + FIRST_BACKUP_DELAY_MS : this.#repairedAtMs + RETRY_MS.first;
    const need = (this.#need ??= { notBeforeMs, attempts: 0 });
    if (clock.bootMs() < need.notBeforeMs) return;
    await runAutomatically(this.#service, 'backup', (operation) => takeBackup(operation, { type: 'diff' }));
    if (reason === 'gap') this.#repairedAtMs = clock.bootMs();
    need.notBeforeMs = clock.bootMs() + backOffMs(need.attempts + 1, RETRY_MS.first, RETRY_MS.max);
    need.attempts += 1;
  }
}
