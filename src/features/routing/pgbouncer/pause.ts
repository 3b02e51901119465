// One pause of PgBouncer, from the leader's request until RESUME.
import { reasonOf } from '../../../core/basics/thrown.ts';
import { ROUTING_ERRORS } from '../../../errors/features/routing.ts';
import { KornakError } from '../../../errors/kornak-error.ts';
import { deadlineIn, within } from '../../../system/deadline.ts';
import type { DriverContext } from '../driver.ts';
import type { AdminConsole, ConsoleLogin } from './console.ts';
import { machineMs, type PauseRecord, writePauseRecord } from './pause-record.ts';
import type { Preparation } from './preparation.ts';
import type { Resumer } from './start-resumer.ts';

export interface PauseOptions {
  readonly login: ConsoleLogin;
  readonly recordFile: string;
  readonly preparation: Preparation;
  readonly context: DriverContext;
}

/** A PAUSE command. It needs its own connection, because it is answered only when all transactions have ended. */
interface Attempt {
  readonly admin: AdminConsole;
  outcome: 'waiting' | 'drained' | 'already paused' | KornakError;
}

const POLL_MS = 50;
/** A shorter drain is not reported, which saves a write to etcd and keeps logins waiting. */
const QUICK_DRAIN_MS = 250;

export class Pause {
  readonly record: PauseRecord;
  readonly #options: PauseOptions;
  /** A PAUSE of ours may be in effect. One that an operator has issued is not ours to end. */
  #isOurs: boolean;
  #attempt: Attempt | undefined;
  #resumer: Resumer | undefined;

  constructor(record: PauseRecord, options: PauseOptions, isOurs: boolean) {
    this.record = record;
    this.#options = options;
    this.#isOurs = isOurs;
  }

  get isOurs(): boolean {
    return this.#isOurs;
  }

  get leftMs(): number {
    return this.record.untilMs - machineMs();
  }

  /** Pauses PgBouncer, or pauses it again after it was restarted. Throws KornakError. */
  async maintain(admin: AdminConsole): Promise<'draining' | 'paused'> {
    if (this.#attempt?.admin.isOpen === false) {
      const problem = ROUTING_ERRORS.pauseLost();
      this.#options.context.publish({ kind: 'routing.pause_lost', level: 'WARNING', text: problem.message, problem });
      this.#attempt = undefined;
    }
    const { outcome } = (this.#attempt ??= await this.#send());
    if (outcome instanceof KornakError) throw outcome;
    if (outcome !== 'already paused') return outcome === 'drained' ? 'paused' : 'draining';
    if ((await admin.query('SHOW SERVERS')).length === 0) return 'paused';
    this.#options.context.wake(POLL_MS);
    return 'draining';
  }

  /** Throws KornakError if PgBouncer may still be paused. */
  async end(admin: AdminConsole): Promise<void> {
    if (this.#isOurs) await admin.resume();
    this.disconnect();
    await this.#disarm();
  }

  /** Makes the resumer act within this time. */
  async limitTo(withinMs: number): Promise<void> {
    if (!this.#isOurs || this.leftMs <= withinMs) return;
    await writePauseRecord(this.#options.recordFile, { ...this.record, untilMs: machineMs() + withinMs });
  }

  /** PgBouncer stays paused until the resumer or the next router ends the pause. */
  disconnect(): void {
    this.#attempt?.admin.close();
    this.#attempt = undefined;
  }

  async #send(): Promise<Attempt> {
    const { preparation, context } = this.#options;
    await this.#arm();
    const attempt: Attempt = { admin: await preparation.takeConsole(), outcome: 'waiting' };
    void attempt.admin.ended.then(() => context.wake());
    await within(
      this.#awaitAnswer(attempt).then(() => context.wake()),
      deadlineIn(context.clock, QUICK_DRAIN_MS),
    );
    return attempt;
  }

  async #awaitAnswer(attempt: Attempt): Promise<void> {
    const wasOurs = this.#isOurs;
    this.#isOurs = true;
    try {
      const isNew = await attempt.admin.pause();
      this.#isOurs = isNew || wasOurs;
      if (!this.#isOurs) await this.#disarm();
      attempt.outcome = isNew ? 'drained' : 'already paused';
    } catch (error) {
      attempt.outcome = error as KornakError;
      // After a lost connection the outcome is unknown, but a refusal is certain.
      if (attempt.outcome.problem.code === ROUTING_ERRORS.consoleRefused.code) this.#isOurs = wasOurs;
    }
  }

  async #arm(): Promise<void> {
    const { login, recordFile, preparation } = this.#options;
    if (this.#resumer !== undefined) return;
    try {
      await writePauseRecord(recordFile, this.record);
      const resumer = await preparation.takeResumer();
      await resumer.order({ login, recordFile, id: this.record.id, delayMs: this.leftMs });
      this.#resumer = resumer;
    } catch (error) {
      throw new KornakError(ROUTING_ERRORS.resumerFailed({ detail: reasonOf(error) }));
    }
    // The resumer may already have acted, and nothing would end a PAUSE that follows.
    if (this.leftMs < POLL_MS) throw new KornakError(ROUTING_ERRORS.resumerFailed({ detail: 'it took too long' }));
  }

  async #disarm(): Promise<void> {
    this.#resumer?.dismiss();
    this.#resumer = undefined;
    // If this fails, the next router sends a needless RESUME.
    await writePauseRecord(this.#options.recordFile, { ...this.record, isOver: true }).catch(() => undefined);
  }
}
