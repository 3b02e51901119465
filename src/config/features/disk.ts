import { integerFromText } from '../../core/settings/quantity.ts';
import { InvalidValue, kind, plainSection } from '../settings/declaration.ts';
import { flag } from '../settings/kinds.ts';

export type ReserveSetting = 'auto' | number;

const reserve = kind({ types: ['text', 'integer', 'boolean'] }, (value): ReserveSetting => {
  if (value === 'auto' || value === true) return 'auto';
  const bytes = value === 'off' || value === false ? 0 : integerFromText(value, 'B');
  if (bytes === undefined || (bytes !== 0 && bytes < 2 ** 20))
    throw new InvalidValue('must be auto, off, or a size of at least 1MB, such as 4GB');
  return bytes;
});

export const DISK_SETTINGS = plainSection({
  reserve: reserve({
    key: 'reserve',
    env: 'DISK_RESERVE',
    default: 'off',
    description:
      'The space that each file system keeps for "kornakctl release-reserve": off, a size, or auto to size it from the file system and max_wal_size. It takes a fifth at most. Setup gives new clusters auto.',
  }),
  dropsWal: flag({
    key: 'drop_unarchived_wal',
    default: false,
    description:
      'If unarchived WAL is about to fill the disk, drop the oldest of it, and accept a gap in the archive instead of an outage. Setup turns this on in new clusters.',
  }),
})({ key: 'disk', default: {}, description: 'Protection against full disks.' });
