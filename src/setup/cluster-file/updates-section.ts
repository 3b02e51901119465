// The cluster file's keys for the maintenance window.
import { timeZone } from '../../config/features/schedule-kinds.ts';
import { InvalidValue, kind, plainSection } from '../../config/settings/declaration.ts';
import { duration, flag } from '../../config/settings/kinds.ts';
import { booleanFromWord } from '../../core/settings/boolean-word.ts';
import { listOf } from './value-kinds.ts';

const DAYS = ['Sunday', 'Monday', 'Tuesday', 'Wednesday', 'Thursday', 'Friday', 'Saturday'];
const LOSSES = ['unlogged_tables', 'slots'] as const;

export type Loss = (typeof LOSSES)[number];

export interface WindowStart {
  /** Such as `Wed`, which both cron and systemd accept. */
  readonly days: readonly string[];
  /** As HH:MM. */
  readonly time: string;
}

export interface MaintenanceWindow extends WindowStart {
  readonly timeZone: string;
  readonly durationMs: number;
  readonly rebootTimeoutMs: number;
  readonly acceptedLosses: readonly Loss[];
  readonly prepares?: boolean | undefined;
}

/** Undefined for `off`. Throws InvalidValue. */
export function parseWindowStart(value: unknown): WindowStart | undefined {
  if (booleanFromWord(value) === false) return undefined;
  const words = (typeof value === 'string' ? value : '').toLowerCase().match(/[^\s,]+/g) ?? [];
  const names = words.slice(0, -1).filter((word) => word !== 'at');
  const time = words.at(-1)?.padStart(5, '0') ?? '';
  const named = names.map((name) =>
    DAYS.filter((day) => name === 'daily' || (name.length >= 3 && `${day}s`.toLowerCase().startsWith(name))),
  );
  if (!/^([01]\d|2[0-3]):[0-5]\d$/.test(time) || named.length === 0 || named.some(({ length }) => length === 0))
    throw new InvalidValue('must be days of the week or "daily", followed by a time on the 24-hour clock, or off');
  return { days: DAYS.filter((day) => named.flat().includes(day)).map((day) => day.slice(0, 3)), time };
}

function parseLoss(value: unknown): Loss {
  const loss = LOSSES.find((each) => each === value);
  if (loss === undefined) throw new InvalidValue(`must be ${LOSSES.join(' or ')}`);
  return loss;
}

export const UPDATES_SECTION = plainSection({
  start: kind(
    { types: ['text', 'boolean'] },
    parseWindowStart,
  )({
    key: 'window',
    example: 'Wednesday 05:00',
    description:
      'When the nodes install their updates and reboot, one at a time: days of the week or daily, and a time. It is off by default.',
  }),
  timeZone: timeZone({ key: 'time_zone', default: 'UTC', description: 'The time zone of the window.' }),
  durationMs: duration({
    key: 'duration',
    default: '2h',
    min: 1_800,
    max: 43_200,
    description: 'How long after the start a node may still begin its update. It finishes one that it has begun.',
  }),
  rebootTimeoutMs: duration({
    key: 'reboot_timeout',
    default: '10min',
    min: 30,
    max: 7_200,
    description: 'How long a reboot may take before you are paged. The next node waits however long it takes.',
  }),
  acceptedLosses: listOf(parseLoss)({
    key: 'accept_loss',
    default: [],
    example: '[unlogged_tables, slots]',
    description:
      "What the window's switchover may lose: unlogged_tables, slots or both. If it would lose anything else, the primary is skipped.",
  }),
  prepares: flag({
    key: 'prepare',
    description: "With false, the window's switchover does not wait for cache warming and checkpoints.",
  }),
})({ key: 'updates', default: {}, description: 'The maintenance window.' });

export function windowOf({ start, ...rest }: ReturnType<typeof UPDATES_SECTION.decode>): MaintenanceWindow | undefined {
  return start && { ...start, ...rest };
}
