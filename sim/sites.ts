// The options of runs with sites.
import { CROSS_SITE_POLICIES } from '../src/core/settings/cross-site-policy.ts';
import type { Options } from './options.ts';
import { MEMBER_NAMES } from './swarm-slots.ts';
import { Chance } from './time/chance.ts';

/** The million seeds from this one on have sites. */
export const FIRST_SEED_WITH_SITES = 1_000_000;

/** Gives the members these sites, in order. */
export function placed(...sites: readonly (string | undefined)[]): Readonly<Record<string, string | undefined>> {
  return Object.fromEntries(MEMBER_NAMES.map((name, at) => [name, sites[at]]));
}

export function withSites(options: Options): Options {
  const chance = new Chance(options.seed ^ 0x59f111f1);
  const members = chance.oneOf(
    placed('east', 'east', 'west', 'west', 'east'),
    placed('east', 'west', 'east', 'west', 'north'),
    placed('east', 'west', 'north', 'east', 'west'),
    placed('east', 'west', undefined, 'east', 'west'),
  );
  const sites = {
    members,
    policy: chance.oneOf('prefer_remote', ...CROSS_SITE_POLICIES),
    preferred: chance.oneOf(undefined, 'east'),
    roundTripMs: chance.oneOf(0, 2, 30, 100),
    faults: 'random',
  } as const;
  return { ...options, sites };
}

/** A run on default settings, in which sites fail one at a time and nothing else does. */
export function withOnlySiteLosses(options: Options): Options {
  const behavior = { jobFailureRate: 0, hookRate: 0, promoteMsMax: 40, replayMsMax: 20, walsenderReadMsMax: 8 };
  return {
    ...options,
    memberCount: 3,
    isSynchronous: true,
    isStrict: false,
    synchronousNodeCount: 1,
    maximumLagOnSyncnodeBytes: -1,
    isLeaseDefault: true,
    retryTimeoutMs: 9_000,
    primaryRaceBackoffMs: 0,
    watchdog: 'off',
    networkDelayMs: 0.6,
    lossRate: 0,
    slowRate: 0,
    lostAnswerRate: 0,
    upstreams: new Map(),
    behavior: { ...options.behavior, ...behavior },
    faults: new Map(),
    sites: { members: placed('east', 'east', 'west'), policy: 'prefer_remote', roundTripMs: 30, faults: 'in-turn' },
  };
}
