import { integerFromText } from '../../core/settings/quantity.ts';
import { InvalidValue, kind, plainSection } from '../settings/declaration.ts';
import { duration, flag } from '../settings/kinds.ts';

const rate = kind({ types: ['integer', 'text'], unit: 'bytes' }, (value) => {
  const bytes = integerFromText(value, 'B');
  if (bytes === undefined || bytes < 2 ** 20) throw new InvalidValue('must be a size of at least 1MB, such as 32MB');
  return bytes;
});

export const CHECKSUMS_SETTINGS = plainSection({
  isEnabled: flag({
    key: 'enabled',
    default: true,
    description:
      'Verify the checksums of all pages. The default applies if this section, alerts or backups are configured.',
  }),
  intervalMs: duration({
    key: 'interval',
    default: 14 * 86_400,
    min: 1,
    description: 'Longest time between two complete passes of a member. A pass starts after half of it.',
  }),
  bytesPerSecond: rate({ key: 'max_rate', default: '8MB', description: 'How much a pass reads per second.' }),
})({ key: 'checksums', default: {}, description: "Checksum passes over each member's data." });
