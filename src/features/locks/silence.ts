// Decides which hosts are dead. It counts rounds instead of time, so that a pause of this machine is no evidence.
import type { HostPort } from '../../config/values/address.ts';
import { toleratedSilenceMs } from '../../core/settings/pause-tolerance.ts';
import type { Handshake } from './handshake.ts';
import type { WatchedHost } from './hosts.ts';

export const ROUND_MS = 200;
/** The virtual IP and the local proxy have left a host by then, so its clients have already lost their sessions. */
const DEAD_AFTER_MS = 1_000;
const EAGER_ROUNDS = 10;
const ROUNDS_PER_LATE_SWEEP = 5;

/** The rounds since a host's last answer. */
interface Silence {
  readonly rounds: number;
  /** The silent rounds in which another host answered. */
  readonly witnessed: number;
}

/** By address. A host has no entry before its first answer, because a firewall may drop all handshakes. */
export type Silences = ReadonlyMap<string, Silence>;

/** What arrived during one round, by address. */
export type Replies = ReadonlyMap<string, Exclude<Handshake, 'silent'>>;

export function afterRound(before: Silences, hosts: readonly WatchedHost[], replies: Replies): Silences {
  const hasWitness = hosts.some(({ address }) => replies.get(address) === 'answered');
  const after = new Map<string, Silence>();
  for (const { address } of hosts.filter(({ isWitnessOnly }) => !isWitnessOnly)) {
    const known = before.get(address);
    const reply = replies.get(address);
    if (reply === 'answered') after.set(address, { rounds: 0, witnessed: 0 });
    else if (known !== undefined) {
      const isEvidence = hasWitness && reply === undefined;
      after.set(address, { rounds: known.rounds + 1, witnessed: known.witnessed + Number(isEvidence) });
    }
  }
  return after;
}

/** The dead hosts whose sessions to examine now. After the first rounds, they usually have only idle ones left. */
export function deadHostsDue(silences: Silences, pauseToleranceMs: number): readonly string[] {
  const limitMs = Math.max(DEAD_AFTER_MS, toleratedSilenceMs(pauseToleranceMs));
  const isDue = ({ rounds, witnessed }: Silence): boolean => {
    const overdue = witnessed - limitMs / ROUND_MS;
    return overdue >= 0 && (overdue < EAGER_ROUNDS || rounds % ROUNDS_PER_LATE_SWEEP === 0);
  };
  return [...silences].filter(([, silence]) => isDue(silence)).map(([address]) => address);
}

/** The handshakes of the next round. Hosts without an entry are asked only as witnesses. */
export function nextHandshakes(silences: Silences, hosts: readonly WatchedHost[]): readonly HostPort[] {
  const needsWitness = [...silences.values()].some(({ rounds }) => rounds > 0);
  return hosts.flatMap(({ address, ports }) => {
    const rounds = silences.get(address)?.rounds;
    if (rounds === undefined && !needsWitness) return [];
    return (rounds === 0 ? ports.slice(0, 1) : ports).map((port) => ({ host: address, port }));
  });
}
