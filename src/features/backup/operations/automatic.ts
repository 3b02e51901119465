// The runs that nobody asks for: schedules, the first backup, and a backup after a gap.
import { runIfDue } from '../../schedule.ts';
import type { Coverage } from '../archive/coverage.ts';
import type { Watcher } from '../archive/watcher.ts';
import type { Setup } from '../member/setup.ts';
import { takeBackup } from './backup.ts';
import { reasonForBackup } from './choices.ts';
import type { Coordinator, Work } from './coordinator.ts';
import { drill } from './drill.ts';
import { verify } from './verify.ts';

/** In the order in which they run if several are due. */
export const SCHEDULES = ['full', 'diff', 'incr', 'verify', 'drill'] as const;

/** Leaves an operator who has just turned backups on the time to finish the rolling restart. */
const FIRST_BACKUP_DELAY_MS = 60_000;
const RETRY_MS = { first: 60_000, max: 3_600_000 };

export class Automatic {
  readonly #setup: Setup;
  readonly #watcher: Watcher;
  readonly #coordinator: Coordinator;
  #need: { notBeforeMs: number; attempts: number } | undefined;
  /** When a backup last ran because the previous one was unusable. */
  #repairedAtMs = Number.NEGATIVE_INFINITY;

  constructor(setup: Setup, watcher: Watcher, coordinator: Coordinator) {
    this.#setup = setup;
    this.#watcher = watcher;
    this.#coordinator = coordinator;
  }

  async run(): Promise<void> {
    const { context } = this.#setup;
    for (const name of SCHEDULES) {
      // A schedule that comes due meanwhile is caught up later.
      if (!this.#canRun()) return;
      const { schedule } = context.settings();
      const [kind, work]: readonly [string, Work] =
        name === 'verify'
          ? [name, verify]
          : name === 'drill'
            ? [name, (operation) => drill(operation, {})]
            : ['backup', (operation) => takeBackup(operation, { type: name })];
      const when = { cron: schedule[name], timeZone: schedule.timeZone };
      await runIfDue(context, name, when, () => this.#coordinator.runAutomatic(kind, work));
    }
    if (this.#canRun()) await this.#backUpIfNeeded();
  }

  #canRun(): boolean {
    const { isPrimary, context } = this.#setup;
    return isPrimary && context.cluster().isCurrent && this.#watcher.isArchiving && this.#coordinator.isIdle;
  }

  #reason(coverage: Coverage): ReturnType<typeof reasonForBackup> {
    const reason = reasonForBackup(coverage);
    const { full, diff, incr } = this.#setup.context.settings().schedule;
    // With every schedule off, the operator decides when the first backup runs.
    return reason === 'first' && (full ?? diff ?? incr) === undefined ? undefined : reason;
  }

  async #backUpIfNeeded(): Promise<void> {
    const { clock } = this.#setup.context;
    const { inspection, isRepaired, problem, archiveProblem } = this.#watcher;
    if (inspection === undefined || !isRepaired || problem !== undefined || archiveProblem !== undefined) return;
    const reason = this.#reason(inspection.coverage);
    if (reason === undefined) {
      this.#need = undefined;
      return;
    }
    const notBeforeMs =
      reason === 'first' ? clock.bootMs() + FIRST_BACKUP_DELAY_MS : this.#repairedAtMs + RETRY_MS.first;
    const need = (this.#need ??= { notBeforeMs, attempts: 0 });
    if (clock.bootMs() < need.notBeforeMs) return;
    await this.#coordinator.runAutomatic('backup', (operation) => takeBackup(operation, { type: 'diff' }));
    if (reason === 'gap') this.#repairedAtMs = clock.bootMs();
    need.notBeforeMs = clock.bootMs() + Math.min(RETRY_MS.first * 2 ** need.attempts, RETRY_MS.max);
    need.attempts += 1;
  }
}
