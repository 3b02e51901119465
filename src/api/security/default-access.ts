// Who may use the guarded routes if the member's file configures no protection: whoever sends the derived login.
// Members that cannot send it must still reach this one, so their hosts are admitted by address for as long as there are any.
import type { IncomingMessage } from 'node:http';
import { fingerprintOf } from '../../core/model/login-fingerprint.ts';
import type { Snapshot } from '../../core/model/snapshot.ts';
import type { Endpoint } from '../endpoint.ts';
import type { JsonObject } from '../http/request-body.ts';
import { type BasicAuthentication, refusal } from './access.ts';
import type { Allowlist } from './allowlist.ts';
import { hostsOf, memberHosts } from './member-hosts.ts';

interface Peer {
  readonly apiUrl: string | undefined;
  readonly fingerprint: string | undefined;
}

const LOOPBACK = ['127.0.0.0/8', '::1'];
/** A rotation of the database passwords continues with the login that it began with. */
const RETIRED_MS = 600_000;
const RETIRED_MAX = 8;

export class DefaultAccess {
  readonly #allowlist: Allowlist;
  readonly #nowMs: () => number;
  #logins: readonly BasicAuthentication[] = [];
  #retired: readonly { readonly login: BasicAuthentication; readonly untilMs: number }[] = [];
  #snapshot: Snapshot | undefined;
  /** The other members. One that is cut off from etcd loses its key, and stays here for as long as /failsafe lists it. */
  #peers: ReadonlyMap<string, Peer> = new Map();

  constructor(allowlist: Allowlist, nowMs: () => number) {
    this.#allowlist = allowlist;
    this.#nowMs = nowMs;
  }

  /** Replaces the accepted logins. The previous ones last a little longer. */
  accept(logins: readonly BasicAuthentication[]): void {
    const untilMs = this.#nowMs() + RETIRED_MS;
    const replaced = this.#logins.filter((old) => !logins.some((login) => isSame(login, old)));
    this.#retired = [...this.#retired, ...replaced.map((login) => ({ login, untilMs }))].slice(-RETIRED_MAX);
    this.#logins = logins;
  }

  look(snapshot: Snapshot): void {
    const view = snapshot.lastCluster?.view;
    const isChanged = view !== this.#snapshot?.lastCluster?.view;
    this.#snapshot = snapshot;
    if (view === undefined || !isChanged) return;
    const peers = new Map<string, Peer>();
    for (const [name, apiUrl] of Object.entries(view.failsafe.value ?? {}))
      peers.set(name, { apiUrl, fingerprint: this.#peers.get(name)?.fingerprint });
    for (const { name, data } of view.members)
      peers.set(name, { apiUrl: data.apiUrl, fingerprint: fingerprintOf(data) });
    peers.delete(snapshot.observation.self.name);
    this.#peers = peers;
  }

  async admits({ headers, socket }: IncomingMessage, endpoint: Endpoint): Promise<boolean> {
    const retired = this.#retired.flatMap(({ login, untilMs }) => (this.#nowMs() < untilMs ? [login] : []));
    if ([...this.#logins, ...retired].some((login) => refusal(login, headers.authorization) === undefined)) return true;
    if (!this.#admitsHosts(endpoint)) return false;
    const absent = endpoint.isForMembers === true ? hostsOf([...this.#peers.values()].map(({ apiUrl }) => apiUrl)) : [];
    return this.#allowlist.has([...LOOPBACK, ...memberHosts(this.#snapshot), ...absent], socket.remoteAddress);
  }

  /** A member without the login may be behind NAT. Its failsafe requests and heartbeats are then admitted from any address. */
  expectsUnknownAddress({ isForMembers }: Endpoint): boolean {
    return (
      isForMembers === true && (this.#snapshot?.lastCluster === undefined || this.#lacksLogin([...this.#peers.keys()]))
    );
  }

  /** Whether a request from an unknown address is one that a member would send. A request for a grant has its name and its URL. */
  namesMember({ method }: Endpoint, { name, api_url: apiUrl }: JsonObject): boolean {
    if (method !== 'POST' || this.#snapshot?.lastCluster === undefined) return true;
    return typeof name === 'string' && this.#peers.has(name) && typeof apiUrl === 'string';
  }

  #admitsHosts(endpoint: Endpoint): boolean {
    // The caller of a reload may have read new passwords from the file already.
    if (this.#logins.length === 0 || endpoint.path === '/reload') return true;
    const { observation, lastCluster } = this.#snapshot ?? {};
    // Without etcd, a member cannot announce that its login has changed.
    if (endpoint.isForMembers === true)
      return observation?.cluster.kind !== 'seen' || this.expectsUnknownAddress(endpoint);
    return this.#lacksLogin(lastCluster?.view.members.map(({ name }) => name) ?? []);
  }

  #lacksLogin(names: readonly string[]): boolean {
    const own = this.#snapshot?.observation.self.loginFingerprint;
    const peers = names.flatMap((name) => this.#peers.get(name) ?? []);
    return peers.some(({ fingerprint }) => fingerprint === undefined || fingerprint !== own);
  }
}

function isSame(one: BasicAuthentication, other: BasicAuthentication): boolean {
  return one.username === other.username && one.password.reveal() === other.password.reveal();
}
