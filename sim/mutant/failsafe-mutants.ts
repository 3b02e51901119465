import type { Peers, GrantAnswer, GrantRequest } from '../../src/ports/peers.ts';
import type { FaultKind } from '../fault/kinds.ts';
import type { Options } from '../options.ts';
import { withOnlySiteLosses } from '../sites.ts';
import { withFaults } from './bias.ts';
import type { Mutant } from './mutant.ts';

/** The leader is cut off from etcd while the replicas are not. In asynchronous mode, only their grants hold them back. */
export function inFailsafeMode(options: Options, weights: Partial<Readonly<Record<FaultKind, number>>>): Options {
  return {
    ...withFaults(options, { 'store-cut': 3, ...weights }),
    memberCount: 3,
    isSynchronous: false,
    isFailsafe: true,
    leaderTtlMs: 3000,
    leaderBias: 0.6,
    faultEveryMs: 5000,
    thinkMs: 150,
  };
}

/** Without other faults and delays, a member that forgets its grant is promoted before the leader's deadline. */
export function restartedUnderGrant(options: Options): Options {
  const { sites: _, ...calm } = withOnlySiteLosses(options);
  return {
    ...inFailsafeMode(calm, {}),
    isLeaseDefault: false,
    leaderTtlMs: 10_000,
    retryTimeoutMs: options.retryTimeoutMs,
    restartsUnderGrantEveryMs: 15_000,
    faultyMs: 200_000,
  };
}

export const grantNotOnDisk: Mutant = {
  name: 'promise-not-on-disk',
  without: 'storing failsafe grants on disk: a restarted agent knows of none',
  options: restartedUnderGrant,
  grantFile: (file) => ({
    ...file,
    read: () => Promise.resolve({ kind: 'read', grants: [] }),
    write: () => Promise.resolve(undefined),
  }),
};

/** A response to the previous request is counted for the next one. */
export const grantedFromAnswer: Mutant = {
  name: 'promise-counted-from-its-answer',
  without: 'counting the failsafe deadline from when the requests were sent',
  options: (options) => ({ ...inFailsafeMode(options, { 'link-cut': 3, 'agent-freeze': 1 }), slowRate: 0.15 }),
  peers: (peers) => {
    const answered = new Map<string, GrantAnswer>();
    return asking(peers, async (apiUrl, request, budgetMs) => {
      const asked = peers.askFailsafe(apiUrl, request, 3 * budgetMs);
      const before = answered.get(apiUrl);
      answered.delete(apiUrl);
      const kept = keepAnswer(asked, answered, apiUrl);
      return before?.kind === 'accepted' ? before : kept;
    });
  },
};

async function keepAnswer(
  asked: Promise<GrantAnswer>,
  answered: Map<string, GrantAnswer>,
  apiUrl: string,
): Promise<GrantAnswer> {
  const answer = await asked;
  answered.set(apiUrl, answer);
  return answer;
}

export const acceptedByMost: Mutant = {
  name: 'promised-by-most',
  without: 'a grant from every member: one member is skipped',
  options: (options) => ({ ...inFailsafeMode(options, { 'link-cut': 6, 'store-cut': 6 }), faultLengthMs: 15_000 }),
  peers: (peers) =>
    asking(peers, async (apiUrl, request, budgetMs) => {
      const answer = await peers.askFailsafe(apiUrl, request, budgetMs);
      return apiUrl.includes('bob') || (request.name === 'bob' && apiUrl.includes('ada'))
        ? { kind: 'accepted' }
        : answer;
    }),
};

export const grantNotKept: Mutant = {
  name: 'promise-not-kept',
  without: 'the wait of a member until its failsafe grant has expired',
  options: (options) => inFailsafeMode(options, {}),
  grant: (give) => (request) => give({ ...request, own: request.own && { ...request.own, grantMs: 1 } }),
};

export const ledUnlisted: Mutant = {
  name: 'led-unlisted',
  without: 'the list of eligible members in /failsafe',
  options: (options) => ({ ...inFailsafeMode(options, { 'machine-crash': 2, isolation: 1 }), faultLengthMs: 20_000 }),
  decide: (decide) => (observation, memory) => {
    const { cluster } = observation;
    if (cluster.kind !== 'seen' || cluster.value.leader !== undefined) return decide(observation, memory);
    const value = { ...cluster.value, failsafe: { ...cluster.value.failsafe, value: undefined } };
    return decide({ ...observation, cluster: { ...cluster, value } }, memory);
  },
};

type Ask = (apiUrl: string, request: GrantRequest, budgetMs: number) => Promise<GrantAnswer>;

/** Wraps the peers port with a different failsafe request. */
export function asking(peers: Peers, ask: Ask): Peers {
  return {
    probe: (apiUrl, budgetMs) => peers.probe(apiUrl, budgetMs),
    askFailsafe: ask,
    forgetFailsafe: (apiUrl, request, budgetMs) => peers.forgetFailsafe(apiUrl, request, budgetMs),
    wake: (apiUrl, budgetMs) => peers.wake(apiUrl, budgetMs),
    heartbeat: (apiUrl, sink, budgetMs) => peers.heartbeat(apiUrl, sink, budgetMs),
    probePostgres: (where, budgetMs) => peers.probePostgres(where, budgetMs),
  };
}
