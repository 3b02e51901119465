import { expect, test } from 'vitest';
import type { Handshake } from '../../../src/features/locks/handshake.ts';
import { type WatchedHost, watchedHosts } from '../../../src/features/locks/hosts.ts';
import { DeadHostWatcher, SURVEY_MS } from '../../../src/features/locks/watcher.ts';

const FAULT_MS = 10_000;
const node = (address: string): WatchedHost => ({ address, ports: [1, 2], isWitnessOnly: false });

interface World {
  /** `ms` counts from the fault. */
  readonly isSilent: (host: string, ms: number, port: number) => boolean;
  readonly failure?: Handshake;
  readonly hosts?: readonly WatchedHost[];
  readonly promotedMs?: number;
  readonly pauseMs?: number;
  readonly clientsFromMs?: number;
}

/** Runs the watcher for a simulated minute. */
async function watch(world: World) {
  const { isSilent, failure = 'silent', hosts, pauseMs = 0, clientsFromMs = -Infinity, promotedMs = -Infinity } = world;
  let ms = -FAULT_MS;
  let handshakes = 0;
  const freed: (readonly [string, number])[] = [];
  const watcher = new DeadHostWatcher({
    isOnDuty: () => ms >= promotedMs && ms < 50_000,
    pauseToleranceMs: () => pauseMs,
    hosts: () => Promise.resolve(hosts ?? [node('a'), node('b')]),
    hasActiveClients: () => Promise.resolve(ms >= clientsFromMs),
    freeLocksOf(address) {
      freed.push([address, ms]);
      return Promise.resolve(false);
    },
    handshake(host, port) {
      handshakes += 1;
      return Promise.resolve(isSilent(host, ms, port) ? failure : 'answered');
    },
    sleep(delayMs) {
      ms += delayMs;
      return Promise.resolve();
    },
  });
  for (; ms < 50_000; ms += SURVEY_MS) await watcher.run();
  return { freed, handshakes };
}

const dies = (host: string, ms: number): boolean => host === 'a' && ms >= 0;

test.each<[string, Partial<World>, number]>([
  ['by default', {}, 1_000],
  ['with a pause tolerance', { pauseMs: 5_000 }, 7_000],
  ['with only etcd as a witness', { hosts: [node('a'), { ...node('b'), isWitnessOnly: true }] }, 1_200],
  ['if it died during the promotion', { promotedMs: 0, clientsFromMs: 1 }, 1_000],
  ['if it died before the first client was seen', { clientsFromMs: 1 }, 6_000],
])("a dead host's locks are freed %s", async (_, world, atMs) => {
  expect((await watch({ isSilent: dies, ...world })).freed).toEqual([['a', atMs]]);
});

test.each<[string, World]>([
  ['the primary is cut off', { isSilent: (_, ms) => ms >= 0 }],
  ['one host is found later after that', { isSilent: (host, ms) => ms >= 0 && ms < (host === 'a' ? 9_600 : 9_000) }],
  ['a firewall has always dropped the handshakes', { isSilent: (host) => host === 'a' }],
  ['one port stops answering', { isSilent: (host, ms, port) => dies(host, ms) && port === 1 }],
  ['four in five rounds are lost', { isSilent: (host, ms) => dies(host, ms) && ms % 1_000 !== 0 }],
  ['a pause is tolerated', { isSilent: (host, ms) => dies(host, ms) && ms <= 5_000, pauseMs: 5_000 }],
  ['the primary cannot open a socket', { isSilent: dies, failure: 'unknown' }],
  ['there is no other host', { isSilent: dies, hosts: [node('a')] }],
])('no session ends if %s', async (_, world) => {
  expect((await watch(world)).freed).toEqual([]);
});

test('an idle primary tries each port only once', async () => {
  expect(await watch({ isSilent: () => false, clientsFromMs: Infinity })).toEqual({ freed: [], handshakes: 4 });
});

test("a host is never its own witness, and the primary's machine is none", () => {
  const members = ['10.0.0.1', '127.0.0.2', 'fd00::2', 'named'].map((host) => ({
    name: host,
    postgres: { host, port: 5432 },
    api: { host, port: 8008, isTls: true },
  }));
  const ports = { writePort: 5000, readPort: 5001, poolPort: 6432, healthPort: 5002, poolPrepares: true };
  const proxy = { hosts: [{ name: 'b', address: 'FD00:0::2' }], ...ports };
  const etcdUrls = ['10.0.0.1', '[fd00::2]', '10.0.0.3'].map((host) => `https://${host}:2379`);
  expect(watchedHosts({ proxy, members, etcdUrls, ownAddresses: ['10.0.0.1'] })).toEqual([
    { address: 'fd00::2', ports: [5002, 6432, 8008, 5432], isWitnessOnly: false },
    { address: '10.0.0.3', ports: [2379], isWitnessOnly: true },
  ]);
});
