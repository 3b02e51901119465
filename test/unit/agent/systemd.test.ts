import { closeSync, fstatSync, openSync } from 'node:fs';
import { expect, test } from 'vitest';
import { isJournal, withPriority } from '../../../src/agent/log/journal.ts';
import { serviceStatusText } from '../../../src/agent/service-status.ts';

const replica = {
  role: 'replica',
  state: 'running',
  timeline: 2,
  leader: 'b',
  isLeader: false,
  isPrimary: false,
  isEtcdReachable: true,
  isPaused: false,
  apiUrls: {},
  rule: '',
};

test.each([
  [{}, 'replica in demo, running, timeline 2, leader is b'],
  [{ role: 'primary', isLeader: true }, 'primary in demo, running, timeline 2, holds the leader lock'],
  [{ leader: undefined, timeline: undefined, state: 'stopped' }, 'replica in demo, stopped, the cluster has no leader'],
  [
    { isEtcdReachable: false, isPaused: true },
    'replica in demo, running, timeline 2, etcd is unreachable, maintenance mode',
  ],
  [{ leader: 'b\nSTOPPING=1' }, 'replica in demo, running, timeline 2, leader is b STOPPING=1'],
])('the status line for %o', (change, text) => {
  expect(serviceStatusText('demo', { ...replica, ...change })).toBe(text);
});

test('every line of a journal entry has the priority', () => {
  expect(withPriority('ERROR', 'failed\n  at main\n')).toBe('<3>failed\n<3>  at main\n');
});

test('a JOURNAL_STREAM that names another file is ignored', () => {
  const fd = openSync(import.meta.filename, 'r');
  const { dev, ino } = fstatSync(fd, { bigint: true });
  expect([isJournal(fd, `${dev}:${ino}`), isJournal(fd, `${dev}:${ino + 1n}`)]).toEqual([true, false]);
  closeSync(fd);
});
