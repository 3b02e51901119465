import { expect, test } from 'vitest';
import { namesDirectory } from '../../../src/features/restore/source/base-backup.ts';

test.each([
  ['cp %p /backup/archive/%f', '/backup/archive', true],
  ['cp %p /backup/archive/%f', '/backup/archive/', true],
  ['cp %p /backup/archive', '/backup/archive', true],
  ['cp %p "/backup/archive"/%f', '/backup/archive', true],
  ['cp %p /backup/archive-new/%f', '/backup/archive', false],
  ['', '/backup/archive', false],
])('whether archive_command %j writes to %s is %s', (command, dir, expected) => {
  expect(namesDirectory(command, dir)).toBe(expected);
});
