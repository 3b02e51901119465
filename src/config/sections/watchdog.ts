import type { WatchdogMode } from '../../core/model/watchdog.ts';
import { warn } from '../report.ts';
import { kind, type Place, plainSection } from '../settings/declaration.ts';
import { integer, oneOf, text } from '../settings/kinds.ts';

const SETTINGS = {
  mode: kind(
    { types: ['text', 'boolean'] },
    parseMode,
  )({
    key: 'mode',
    default: 'automatic',
    description: 'off, automatic (use the device if it is available) or required (never be the leader without it).',
  }),
  device: text({ key: 'device', default: '/dev/watchdog', description: 'Path of the watchdog device.' }),
  safetyMarginS: integer({
    key: 'safety_margin',
    default: 5,
    min: -1,
    unit: 's',
    description: 'Time between the watchdog reset and the end of ttl. -1 means half of ttl.',
  }),
  driver: oneOf(
    'default',
    'testing',
  )({
    key: 'driver',
    default: 'default',
    isLenient: true,
    description: 'With testing, device is a file or FIFO that receives the watchdog commands as text.',
  }),
};

export const WATCHDOG = plainSection(SETTINGS)({
  key: 'watchdog',
  default: {},
  description: 'The watchdog device, which resets the machine if the primary cannot be stopped in time.',
});

const MODES = new Map<string, WatchdogMode>([
  ['off', 'off'],
  ['disable', 'off'],
  ['disabled', 'off'],
  ['auto', 'automatic'],
  ['automatic', 'automatic'],
  ['require', 'required'],
  ['required', 'required'],
]);

function parseMode(value: unknown, { path, report }: Place): WatchdogMode {
  // YAML reads an unquoted off as false.
  const mode = value === false ? 'off' : MODES.get(typeof value === 'string' ? value.trim().toLowerCase() : '');
  if (mode === undefined)
    warn(report, 'invalidValue', { path, reason: 'must be off, automatic or required; off is used' });
  return mode ?? 'off';
}
