import { expect, test } from 'vitest';
import { decodeDynamicConfig } from '../../../../src/core/settings/dynamic-config.ts';
import { remoteName } from '../../../../src/core/settings/remote-name.ts';
import { newRefusals } from '../../../../src/core/config-change/new-refusals.ts';

const read = (section: unknown, more: Record<string, unknown> = {}) =>
  decodeDynamicConfig({ standby_cluster: section, ...more });

const PLAIN = {
  host: 'far',
  port: 5432,
  primarySlotName: undefined,
  restoreCommand: undefined,
  archiveCleanupCommand: undefined,
  recoveryMinApplyDelay: undefined,
  createReplicaMethods: [],
};

test.each([
  ['a host', { host: 'far' }, PLAIN],
  ['a port, as text', { host: 'far', port: '5433' }, { ...PLAIN, port: 5433 }],
  ['a port alone', { port: 5433 }, { ...PLAIN, host: 'localhost', port: 5433 }],
  ['several hosts', { host: 'a, b' }, { ...PLAIN, host: 'a,b' }],
  ['an IPv6 address', { host: 'fe80::1' }, { ...PLAIN, host: 'fe80::1' }],
  [
    'a slot by the name of a member',
    { host: 'far', primary_slot_name: 'My-Slot' },
    { ...PLAIN, primarySlotName: 'my_slot' },
  ],
  ['an archive alone', { restore_command: 'cp %f %p' }, { ...PLAIN, host: undefined, restoreCommand: 'cp %f %p' }],
  [
    'everything',
    {
      host: 'far',
      restore_command: 'cp %f %p',
      archive_cleanup_command: 'true',
      recovery_min_apply_delay: '5min',
      create_replica_methods: ['x', 'basebackup'],
    },
    {
      ...PLAIN,
      restoreCommand: 'cp %f %p',
      archiveCleanupCommand: 'true',
      recoveryMinApplyDelay: '5min',
      createReplicaMethods: ['x', 'basebackup'],
    },
  ],
])('%s', (_, section, expected) => {
  const { config, rejected } = read(section);
  expect([config.standbyCluster, rejected]).toEqual([expected, false]);
});

test.each([[undefined], [null], [false], [{}]])('%j: not a standby cluster', (section) => {
  expect(read(section).config.standbyCluster).toBeUndefined();
  expect(read(section).problems).toEqual([]);
});

test.each([
  ['no map', 'far', 'standby_cluster: far: must specify a source: host, port or restore_command'],
  ['a misspelled host', { hots: 'a', primary_slot_name: 'x' }, 'standby_cluster: must specify a source'],
  ['a host with a blank', { host: 'a b' }, 'standby_cluster.host: a b: must be a host name or an address'],
  ['a host that would end the line', { host: "a' user=x" }, 'standby_cluster.host'],
  ['an empty host in the list', { host: 'a,,b' }, 'standby_cluster.host: a,,b: must be a host name'],
  [
    'a port out of range',
    { host: 'a', port: 70_000 },
    'standby_cluster.port: 70000: must be a port between 1 and 65535',
  ],
  ['more ports than hosts', { host: 'a,b', port: '1,2,3' }, 'standby_cluster.port: 1,2,3: must be one port, or one'],
  ['an empty port in the list', { host: 'a,b', port: '5432,' }, 'standby_cluster.port: 5432,: must be a port'],
  ['a NUL character', { restore_command: 'a\0b' }, 'standby_cluster.restore_command'],
  [
    'a delay that is not a duration',
    { host: 'a', recovery_min_apply_delay: 'soon' },
    'recovery_min_apply_delay: soon: must be',
  ],
  ['a delay over two lines', { host: 'a', recovery_min_apply_delay: '5\nmin' }, 'must be one line of text'],
  ['a delay of another kind', { host: 'a', recovery_min_apply_delay: '5MB' }, 'recovery_min_apply_delay: 5MB: must be'],
  ['a negative delay', { host: 'a', recovery_min_apply_delay: -5 }, 'recovery_min_apply_delay: -5: must be'],
  ['a delay above the PostgreSQL maximum', { host: 'a', recovery_min_apply_delay: '60d' }, 'must be at most'],
  ['methods that are not a list', { host: 'a', create_replica_methods: 'x' }, 'standby_cluster.create_replica_methods'],
])('refused: %s', (_, section, why) => {
  const { rejected, warnings } = read(section);
  expect([rejected, warnings[0]]).toEqual([true, expect.stringContaining(why)]);
});

test('a section left over from a promotion is ignored, but cannot be written', () => {
  const section = { host: '', primary_slot_name: 'x' };
  const { config, rejected, warnings } = read(section);
  expect([config.standbyCluster, rejected, warnings.length]).toEqual([undefined, false, 1]);
  expect(newRefusals({ standby_cluster: { host: 'a' } }, { standby_cluster: section }, 'unsafe')).toHaveLength(1);
  expect(newRefusals({ standby_cluster: section }, { standby_cluster: section, pause: true }, 'all')).toEqual([]);
});

test('a command may be a YAML block', () => {
  expect(read({ restore_command: 'a ||\n\tb\n' }).config.standbyCluster?.restoreCommand).toBe('a ||\n\tb');
});

test('a standby cluster turns off synchronous mode, primary_race_backoff and check_timeline', () => {
  const { config } = read(
    { host: 'far' },
    { synchronous_mode: 'quorum', synchronous_mode_strict: true, primary_race_backoff: 9, check_timeline: true },
  );
  expect(config).toMatchObject({ synchronousMode: 'off', primaryRaceBackoffMs: 0, checkTimeline: false });
});

test('each host may have its own port', () => {
  const { config, problems } = decodeDynamicConfig({ standby_cluster: { host: 'a, b', port: '5433, 5434' } });
  expect([config.standbyCluster, problems]).toMatchObject([{ host: 'a,b', port: 5433, ports: [5433, 5434] }, []]);
});

test.each([
  [{ host: 'a' }, 'scoped', 'shop/pg1'],
  [{ host: 'a' }, 'member', 'pg1'],
  [{ host: 'a', application_name: 'dr' }, 'member', 'dr'],
  [{ host: 'a', application_name: ['dr'] }, 'scoped', 'shop/pg1'],
  [{ application_name: 'left over' }, 'scoped', 'shop/pg1'],
])('%j with the %s name is accepted, and connects as %s', (section, name, expected) => {
  const { config, rejected } = decodeDynamicConfig({
    standby_cluster: section,
    kornak: { standby_application_name: name },
  });
  expect([rejected, remoteName(config, 'shop', 'pg1')]).toEqual([false, expected]);
});
