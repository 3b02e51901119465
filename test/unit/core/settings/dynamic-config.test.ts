import { describe, expect, test } from 'vitest';
import { decodeDynamicConfig, type DynamicConfig } from '../../../../src/core/settings/dynamic-config.ts';
import { effectiveConfig } from '../../../../src/core/settings/effective-config.ts';

const DEFAULTS = decodeDynamicConfig({}).config;

describe('an empty document gives the defaults', () => {
  test('all of them', () => {
    expect(DEFAULTS).toEqual({
      ttlMs: 30_000,
      loopWaitMs: 10_000,
      retryTimeoutMs: 10_000,
      maximumLagOnFailoverBytes: 1_048_576,
      primaryStartTimeoutMs: 300_000,
      primaryStopTimeoutMs: 0,
      primaryRaceBackoffMs: 0,
      paused: false,
      failsafeMode: false,
      checkTimeline: false,
      maxTimelinesHistory: 0,
      synchronousMode: 'off',
      synchronousModeStrict: false,
      synchronousNodeCount: 1,
      maximumLagOnSyncnodeBytes: -1,
      synchronousCrossSite: 'any',
      preferredSiteDelayMs: 300_000,
      etcdSites: [],
      usePgRewind: false,
      useSlots: true,
      standbyApplicationName: 'scoped',
      removeDataDirectoryOnRewindFailure: undefined,
      removeDataDirectoryOnDivergedTimelines: undefined,
      parameters: {},
      pgHba: undefined,
      pgIdent: undefined,
      leaderTtlMs: undefined,
      divergence: 'keep',
      healthTimeoutMs: 5000,
      failoverOnCrash: true,
      reindexOnCollationChange: true,
      replaceSlowStandby: false,
      requireStandby: false,
      memberSlotsTtlMs: 1_800_000,
      permanentSlots: {},
      ignoreSlots: [],
      carryLogicalSlots: false,
      slotAwayDelayMs: 70_000,
      managesStandbySlots: false,
      pauseToleranceMs: 0,
      raw: {},
    });
    expect(decodeDynamicConfig({})).toMatchObject({ warnings: [], rejected: false });
  });
});

const VALUES: readonly (readonly [string, unknown, Partial<DynamicConfig>])[] = [
  ['seconds as text', { ttl: '40' }, { ttlMs: 40_000 }],
  ['a fraction is cut off', { ttl: 40.9 }, { ttlMs: 40_000 }],
  ['the older name of a timeout', { master_start_timeout: 5 }, { primaryStartTimeoutMs: 5000 }],
  [
    'the newer name takes precedence',
    { master_stop_timeout: 5, primary_stop_timeout: 6 },
    { primaryStopTimeoutMs: 6000 },
  ],
  ['a crashed primary is not waited for', { primary_start_timeout: 0 }, { primaryStartTimeoutMs: 0 }],
  ['synchronous_mode by a word', { synchronous_mode: 'On' }, { synchronousMode: 'on' }],
  ['synchronous_mode quorum in any capitals', { synchronous_mode: 'Quorum' }, { synchronousMode: 'quorum' }],
  ['synchronous_mode off', { synchronous_mode: false }, { synchronousMode: 'off' }],
  ['pause', { pause: true }, { paused: true }],
  ['maximum_lag_on_syncnode', { maximum_lag_on_syncnode: 4096 }, { maximumLagOnSyncnodeBytes: 4096 }],
  ['slots off', { postgresql: { use_slots: 'off' } }, { useSlots: false }],
  ['lines of pg_hba', { postgresql: { pg_hba: ['local all all trust'] } }, { pgHba: ['local all all trust'] }],
  ['leader_ttl with a unit', { failsafe_mode: true, kornak: { leader_ttl: '2500ms' } }, { leaderTtlMs: 2500 }],
  ['leader_ttl in seconds', { failsafe_mode: true, kornak: { leader_ttl: 3 } }, { leaderTtlMs: 3000 }],
  ['a leader_ttl as long as ttl', { ttl: 40, kornak: { leader_ttl: 40 } }, { leaderTtlMs: 40_000 }],
];

test.each(VALUES)('%s', (_, document, expected) => {
  const decoded = decodeDynamicConfig(document);
  expect(decoded.config).toMatchObject(expected);
  expect(decoded.warnings).toEqual([]);
});

const REPLACED: readonly (readonly [string, unknown, Partial<DynamicConfig>])[] = [
  ['a size with a unit', { maximum_lag_on_failover: '1MB' }, { maximumLagOnFailoverBytes: 1_048_576 }],
  ['a negative size', { maximum_lag_on_failover: -1 }, { maximumLagOnFailoverBytes: 1_048_576 }],
  ['an unknown synchronous mode', { synchronous_mode: 'maybe' }, { synchronousMode: 'off' }],
  ['a non-numeric standby count', { synchronous_node_count: 'few' }, { synchronousNodeCount: 1 }],
  ['a lag below the minimum', { maximum_lag_on_syncnode: -2 }, { maximumLagOnSyncnodeBytes: -1 }],
  ['an empty pg_hba', { postgresql: { pg_hba: [] } }, { pgHba: undefined }],
  ['a timeout too long for a timer', { primary_start_timeout: 1e12 }, { primaryStartTimeoutMs: 2_000_000_000 }],
  ['a section that is a list', { postgresql: [] }, { useSlots: true }],
];

test.each(REPLACED)('%s: replaced, with a warning', (_, document, expected) => {
  const decoded = decodeDynamicConfig(document);
  expect(decoded.config).toMatchObject(expected);
  expect(decoded.warnings).toHaveLength(1);
  expect(decoded.rejected).toBe(false);
});

const REJECTED: readonly (readonly [string, unknown])[] = [
  ['no synchronous standby at all', { synchronous_node_count: 0 }],
  ['a negative count of synchronous standbys', { synchronous_node_count: '-1' }],
  ['a ttl that is not a number', { ttl: 'abc' }],
  ['a ttl of null', { ttl: null }],
  ['a leader_ttl below the floor', { kornak: { leader_ttl: 1 } }],
  ['a leader_ttl that is not a duration', { kornak: { leader_ttl: 'soon' } }],
  ['a leader_ttl far above ttl', { ttl: 20, kornak: { leader_ttl: 31 } }],
  ['a leader_ttl far above the ttl that is used', { ttl: 1, kornak: { leader_ttl: 31 } }],
  ['parameters that are not a map', { postgresql: { parameters: ['a'] } }],
  ['a list', []],
  ['nothing', null],
];

test.each(REJECTED)('%s: the current configuration is kept', (_, document) => {
  expect(decodeDynamicConfig(document).rejected).toBe(true);
});

test('a leader_ttl that an etcd election can outlast is accepted with a warning', () => {
  const { config, warnings, rejected } = decodeDynamicConfig({ kornak: { leader_ttl: '5s' } });
  expect({ ttlMs: config.leaderTtlMs, rejected }).toEqual({ ttlMs: 5_000, rejected: false });
  expect(warnings).toEqual([expect.stringMatching(/^kornak\.leader_ttl: 5s: .*failsafe_mode/)]);
});

test('a leader_ttl above ttl, which a watchdog may need, is accepted with a warning', () => {
  const { config, warnings, rejected } = decodeDynamicConfig({ kornak: { leader_ttl: 38 } });
  expect({ ttlMs: config.leaderTtlMs, rejected }).toEqual({ ttlMs: 38_000, rejected: false });
  expect(warnings).toEqual([expect.stringMatching(/^kornak\.leader_ttl: 38: .*ttl \(30 s\)/)]);
});

/** ttl, loop_wait and retry_timeout as given and as used, in seconds. */
const TIMINGS: readonly (readonly [string, readonly number[], readonly number[]])[] = [
  ['the defaults fit', [30, 10, 10], [30, 10, 10]],
  ['loop_wait is lowered', [20, 11, 5], [20, 10, 5]],
  ['retry_timeout is lowered too', [20, 10, 10], [20, 1, 9]],
  ['each is raised to its minimum first', [10, 0, 50], [20, 1, 9]],
];

test.each(TIMINGS)('timings: %s', (_, [ttl, loopWait, retryTimeout], used) => {
  const { config } = decodeDynamicConfig({ ttl, loop_wait: loopWait, retry_timeout: retryTimeout });
  expect([config.ttlMs, config.loopWaitMs, config.retryTimeoutMs]).toEqual(used.map((seconds) => seconds * 1000));
});

describe('the local file over the shared configuration', () => {
  const nothing = {
    usePgRewind: undefined,
    pgHba: undefined,
    pgIdent: undefined,
    removeDataDirectoryOnRewindFailure: undefined,
    removeDataDirectoryOnDivergedTimelines: undefined,
    leaderTtlMs: undefined,
    healthTimeoutMs: undefined,
  };

  test('a local pg_hba replaces the dynamic one entirely', () => {
    const { config } = decodeDynamicConfig({ postgresql: { pg_hba: ['b'] } });
    expect(effectiveConfig(config, { ...nothing, pgHba: ['a'] }).pgHba).toEqual(['a']);
  });

  test('a local leader_ttl is capped by the current ttl of the cluster', () => {
    const { config } = decodeDynamicConfig({ ttl: 20 });
    expect(effectiveConfig(config, { ...nothing, leaderTtlMs: 35_000 }).leaderTtlMs).toBe(30_000);
    expect(effectiveConfig(config, { ...nothing, leaderTtlMs: 4_000 }).leaderTtlMs).toBe(4_000);
  });

  test('a setting that the file omits has its dynamic value', () => {
    const { config } = decodeDynamicConfig({ postgresql: { pg_hba: ['b'], use_pg_rewind: true } });
    expect(effectiveConfig(config, nothing)).toEqual(config);
  });

  test("a member can select Patroni's behavior after an outage and as a standby leader", () => {
    const { config } = decodeDynamicConfig({ kornak: { last_leader_wait: 60 } });
    const local = { lastLeaderWaitMs: 0, standbyApplicationName: 'member' } as const;
    expect(effectiveConfig(config, local)).toMatchObject(local);
  });

  test.each([-1, 'soon', true])('last_leader_wait: %s does not shorten the wait', (last_leader_wait) => {
    const { config, warnings } = decodeDynamicConfig({ kornak: { last_leader_wait } });
    expect([config.lastLeaderWaitMs, warnings.length]).toEqual([undefined, 1]);
  });

  test('the file can turn off a dynamic flag', () => {
    const { config } = decodeDynamicConfig({ postgresql: { use_pg_rewind: true } });
    expect(effectiveConfig(config, { ...nothing, usePgRewind: false }).usePgRewind).toBe(false);
  });
});
