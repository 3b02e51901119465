// Parses and validates the body of a restart request.
import type { RestartWish } from '../../core/model/restart.ts';
import { durationMsFromText } from '../../core/settings/quantity.ts';
import { serverVersionFrom } from '../../core/settings/server-version.ts';
import { API_ERRORS } from '../../errors/api.ts';
import type { Problem } from '../../errors/problem.ts';
import { type Answer, errorText } from '../http/answer.ts';
import type { JsonObject } from '../http/request-body.ts';
import { type Now, timeRefusal } from './scheduled-time.ts';

export interface WantedRestart {
  readonly wish: RestartWish;
  /** Undefined means now. */
  readonly schedule: string | undefined;
}

type Read = (value: unknown) => RestartWish | Problem;

const READERS: Readonly<Record<string, Read>> = {
  role: (value) => {
    const role = value === 'master' ? 'primary' : value;
    return role === 'primary' || role === 'standby_leader' || role === 'replica'
      ? { role }
      : API_ERRORS.restartRoleInvalid();
  },
  postgres_version: (value) => {
    const isVersion = typeof value === 'string' && serverVersionFrom(value) !== undefined;
    return isVersion
      ? { postgresVersion: value }
      : API_ERRORS.restartVersionInvalid({ version: JSON.stringify(value) });
  },
  timeout: (value) => {
    const timeoutMs = durationMsFromText(value);
    return timeoutMs === undefined || timeoutMs <= 0 ? API_ERRORS.restartTimeoutInvalid() : { timeoutMs };
  },
  // Patroni checks only that the key is present, and ignores its value.
  restart_pending: () => ({ restartPending: true }),
};

export function wantedRestart(body: JsonObject, now: Now): WantedRestart | Answer {
  const wish = wishFrom(body);
  if ('code' in wish) return errorText(400, wish);
  const schedule = Object.hasOwn(body, 'schedule') ? body['schedule'] : undefined;
  if (schedule === undefined || schedule === null || schedule === '') return { wish, schedule: undefined };
  if (now.isPaused) return errorText(500, API_ERRORS.scheduledInPause({ action: 'restart' }));
  const at = typeof schedule === 'string' ? schedule : JSON.stringify(schedule);
  return timeRefusal('restart', at, now.wallMs) ?? { wish, schedule: at };
}

/** Returns the conditions, or the error for the first invalid one. */
function wishFrom(body: JsonObject): RestartWish | Problem {
  let wish: RestartWish = {};
  for (const [key, value] of Object.entries(body)) {
    if (key === 'schedule') continue;
    const read = Object.hasOwn(READERS, key) ? READERS[key] : undefined;
    const part = read === undefined ? API_ERRORS.restartFilterUnknown({ key }) : read(value);
    if ('code' in part) return part;
    wish = { ...wish, ...part };
  }
  return wish;
}
