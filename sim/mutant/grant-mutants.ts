import { POSTDATED_MS } from '../../src/ports/grants.ts';
import type { Options } from '../options.ts';
import { withOnlySiteLosses } from '../sites.ts';
import { asking, inFailsafeMode, restartedUnderGrant } from './failsafe-mutants.ts';
import type { Mutant } from './mutant.ts';

export const grantedForLess: Mutant = {
  name: 'promise-of-its-own-length',
  without: 'the requested duration of a grant: members honor only a third of it',
  options: (options) => inFailsafeMode(options, { 'link-cut': 3, isolation: 1 }),
  grant: (give) => (request) =>
    give({ ...request, own: request.own && { ...request.own, grantMs: request.own.grantMs / 3 } }),
};

/** Longer than the time from the first grant until the agents are killed. */
const WRITTEN_AFTER_MS = 8000;

export const grantedUnwritten: Mutant = {
  name: 'promise-told-before-it-is-written',
  without: 'writing a grant to disk before confirming it',
  options: (options) => ({ ...restartedUnderGrant(options), hasEarlierGrant: true }),
  grantFile: (file, process) => ({
    ...file,
    write: (grants) => {
      process.after(WRITTEN_AFTER_MS, () => void file.write(grants));
      return Promise.resolve(undefined);
    },
  }),
};

export const lossUnnoticed: Mutant = {
  name: 'lost-promises-unnoticed',
  without: 'the wait of an agent that cannot read its stored grants',
  options: (options) => ({ ...restartedUnderGrant(options), losesGrantsAtRestart: true }),
  grantFile: (file) => ({
    ...file,
    read: async () => {
      const found = await file.read();
      return found.kind === 'read' ? found : { kind: 'read', grants: [] };
    },
  }),
};

/** An etcd outage in a healthy asynchronous cluster, whose lease is the shortest default. */
function inEtcdOutage(options: Options): Options {
  const { sites: _, ...calm } = withOnlySiteLosses(options);
  return { ...calm, isSynchronous: false, isFailsafe: true, disturbance: 'etcd-stall', faultyMs: 100_000 };
}

export const SLOW_GRANT_MUTANTS: readonly Mutant[] = [
  {
    name: 'every-grant-awaits-disk',
    without: 'confirming a renewal that the stored grant covers: each is made longer than the last',
    options: (options) => ({ ...inEtcdOutage(options), grantWriteMs: 2_000 }),
    grant: (give) => (request) => {
      const { own } = request;
      return give({ ...request, own: own && { ...own, grantMs: own.grantMs + own.number / 1e9 } });
    },
  },
  {
    name: 'slow-grant-abandoned',
    without: 'waiting for a grant for as long as it could extend the deadline',
    options: (options) => ({ ...inEtcdOutage(options), grantAnswerMs: 1_300 }),
    peers: (peers) => asking(peers, (apiUrl, request) => peers.askFailsafe(apiUrl, request, 1_000)),
  },
  {
    name: 'stored-grant-not-postdated',
    without: 'the later date of a stored grant, which covers the renewals that are not written yet',
    options: (options) => ({ ...restartedUnderGrant(options), grantWriteMs: 3_000 }),
    grantFile: (file) => ({
      ...file,
      write: (grants) => file.write(grants.map((grant) => ({ ...grant, receivedMs: grant.receivedMs - POSTDATED_MS }))),
    }),
  },
];
