import { setTimeout as sleep } from 'node:timers/promises';
import { masked } from '../../../core/settings/mask.ts';
import type { Terminal } from '../../../ctl/terminal/terminal.ts';
import { CTL_ERRORS } from '../../../errors/ctl.ts';
import { DASHBOARD_ERRORS } from '../../../errors/features/dashboard.ts';
import { Refusal } from '../../../system/refusal.ts';
import type { Operation } from '../protocol.ts';

const LINES_MAX = 200;

/** Lets a kornakctl command run for the dashboard, and keeps what it prints. */
export class RecordingTerminal implements Terminal {
  readonly isOutputClosed = false;
  lines: readonly string[] = [];
  diff: readonly string[] = [];
  current: Operation['progress'];
  /** What the command gets from the editor. */
  input = '';
  readonly #signal: AbortSignal;
  readonly #onChange: () => void;
  #confirmations = 0;

  constructor(signal: AbortSignal, onChange: () => void = () => undefined) {
    this.#signal = signal;
    this.#onChange = onChange;
  }

  out(text: string): void {
    this.lines = [...this.lines, ...masked(text).split('\n')].slice(-LINES_MAX);
    this.#onChange();
  }

  talk(text: string): void {
    this.out(text);
  }

  progress(text: string | undefined, fraction?: number): void {
    this.current = text === undefined ? undefined : { text: masked(text), fraction };
    this.#onChange();
  }

  /** The user has confirmed the plan. Any further question is about something that the plan did not show. */
  confirm(): Promise<boolean> {
    this.#confirmations += 1;
    return Promise.resolve(this.#confirmations === 1);
  }

  ask(): Promise<string> {
    return Promise.reject(new Refusal(CTL_ERRORS.noInput()));
  }

  askSecret(): Promise<string> {
    return this.ask();
  }

  read(): Promise<string> {
    return this.ask();
  }

  edit(): Promise<string> {
    return Promise.resolve(this.input);
  }

  page(diff: string): Promise<void> {
    this.diff = diff.split('\n').filter((line) => line !== '--- ' && line !== '+++ ');
    return Promise.resolve();
  }

  async sleep(ms: number): Promise<void> {
    await sleep(ms, undefined, { signal: this.#signal }).catch(() => {
      throw new Refusal(DASHBOARD_ERRORS.stopped());
    });
  }

  now(): Date {
    return new Date();
  }

  // The page shows the members itself.
  table(): void {}
  divert(): void {}
  clear(): void {}
}
