import { ALERTS_ERRORS } from '../../../errors/features/alerts.ts';
import { problemFields } from '../../../errors/problem.ts';
import type { FeatureContext } from '../../feature.ts';
import type { Report } from '../report.ts';
import type { AttemptHistory } from '../status.ts';
import { attempt, NO_ATTEMPTS, withAttempt } from './attempt.ts';
import { secretsInUrl, sendHttp } from './http.ts';

const TIMEOUT_MS = 10_000;
const RETRY_MS = 10_000;
const STOPPED = 'stopped until a channel accepts notifications again';

type HeartbeatContext = Pick<FeatureContext<'alerts'>, 'settings' | 'clock' | 'log'>;

/** Whether the members have channels, and each of them keeps failing. */
export function areAllChannelsFailing(reports: readonly Pick<Report, 'channels' | 'failingChannels'>[]): boolean {
  const failing = new Set(reports.flatMap(({ failingChannels = [] }) => failingChannels.map(({ id }) => id)));
  return failing.size > 0 && reports.every(({ channels }) => channels.every((id) => failing.has(id)));
}

/** Tells an outside service that the cluster is up. That service raises the alarm when the requests stop. */
export class Heartbeat {
  readonly #context: HeartbeatContext;
  #history = NO_ATTEMPTS;
  #lastMs = -Infinity;
  #isSending = false;
  #isStopped = false;

  constructor(context: HeartbeatContext) {
    this.#context = context;
  }

  status(): AttemptHistory | undefined {
    if (this.#context.settings().heartbeatUrl === undefined) return undefined;
    return this.#isStopped ? { ...this.#history, state: 'failing', error: STOPPED } : this.#history;
  }

  /** Reports that no request is sent until the next `beat`. The outside service is then the only way to reach anyone. */
  stop(): void {
    if (this.#isStopped || this.#context.settings().heartbeatUrl === undefined) return;
    this.#isStopped = true;
    this.#context.log.log('WARNING', `the heartbeat is ${STOPPED}`);
  }

  /** Sends a request if one is due. Never rejects. */
  async beat(): Promise<void> {
    const { clock, log } = this.#context;
    const { heartbeatUrl, heartbeatIntervalMs } = this.#context.settings();
    this.#isStopped = false;
    const wasFailing = this.#history.state === 'failing';
    const intervalMs = wasFailing ? Math.min(heartbeatIntervalMs, RETRY_MS) : heartbeatIntervalMs;
    if (heartbeatUrl === undefined || this.#isSending || clock.bootMs() - this.#lastMs < intervalMs) return;
    this.#lastMs = clock.bootMs();
    this.#isSending = true;
    const url = heartbeatUrl.reveal();
    const result = await attempt((control) => sendHttp({ url }, control), TIMEOUT_MS, secretsInUrl(url));
    this.#isSending = false;
    this.#history = withAttempt(this.#history, result, clock.wallAt());
    if (result.error === undefined || wasFailing) return;
    const problem = ALERTS_ERRORS.heartbeatFailed({ detail: result.error });
    log.log('WARNING', problem.message, problemFields(problem));
  }
}
