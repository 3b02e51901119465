import { refusesLogins } from './database/disk.ts';
import type { WalEnd } from './database/wal.ts';
import type { CancelWait, PgHost, PgServer, PgWorld } from './database/world.ts';

const ANSWER_MS_MAX = 2500;
/** A client that found no primary retries after this delay. */
const SEARCH_MS = 250;

export interface ClientBehavior {
  readonly name: string;
  readonly thinkMs: number;
  /** True: connects to the leader named in etcd. False: stays with one server for as long as it responds. */
  readonly readsTopology: boolean;
  /** It sends a cancel request when it gives up on a commit. */
  readonly cancelsWaits: boolean;
}

/** Sends one commit after another to any server that accepts writes, and records which were acknowledged. */
export class Client {
  readonly acknowledged: WalEnd[] = [];
  unknownCount = 0;
  private readonly world: PgWorld;
  private readonly behavior: ClientBehavior;
  private readonly leader: () => string | undefined;
  private at: PgHost | undefined;
  private session: PgServer | undefined;
  private request = 0;
  private cancel: CancelWait | undefined;

  constructor(world: PgWorld, behavior: ClientBehavior, leader: () => string | undefined) {
    this.world = world;
    this.behavior = behavior;
    this.leader = leader;
    this.later(0);
  }

  private later(extraMs: number): void {
    const { agenda, chance } = this.world;
    agenda.after(extraMs + this.behavior.thinkMs * (0.25 + 1.5 * chance.next()), () => this.write());
  }

  private write(): void {
    const host = this.choose();
    if (host === undefined) {
      this.later(SEARCH_MS);
      return;
    }
    const request = ++this.request;
    this.cancel = undefined;
    const { agenda, network } = this.world;
    agenda.after(ANSWER_MS_MAX, () => {
      if (request !== this.request) return;
      this.unknownCount += 1;
      if (this.behavior.cancelsWaits && this.cancel !== undefined)
        network.send(this.behavior.name, host.name, this.cancel);
      this.fail(0);
    });
    network.send(this.behavior.name, host.name, () => this.arrive(host, request));
  }

  private arrive(host: PgHost, request: number): void {
    if (!host.machine.up) return;
    // An existing session survives its postmaster, but a new connection needs the postmaster.
    const server = this.behavior.readsTopology ? host.server : (host.server ?? host.orphans);
    if (this.behavior.readsTopology && server?.unresponsiveSinceMs !== undefined) return;
    if (server === undefined || !this.isAdmitted(server)) this.refused(host, request);
    else server.process.run(() => this.commit(server, request));
  }

  /** An open session outlives the rule in pg_hba.conf that admitted it. */
  private isAdmitted(server: PgServer): boolean {
    if (!refusesLogins(server.host.disk)) this.session = this.behavior.readsTopology ? undefined : server;
    else if (this.session !== server) return false;
    return true;
  }

  private commit(server: PgServer, request: number): void {
    const { network, chance } = this.world;
    const { host } = server;
    this.cancel = server.commit(
      chance.integer(60, 300),
      (at) => network.send(host.name, this.behavior.name, () => this.done(request, at)),
      () => this.refused(host, request),
    );
  }

  private refused(host: PgHost, request: number): void {
    this.world.network.send(host.name, this.behavior.name, () => {
      if (request === this.request) this.fail(SEARCH_MS);
    });
  }

  private done(request: number, at: WalEnd): void {
    this.acknowledged.push(at);
    if (request !== this.request) return;
    this.request += 1;
    this.later(0);
  }

  private fail(extraMs: number): void {
    this.request += 1;
    this.at = undefined;
    this.later(extraMs);
  }

  private choose(): PgHost | undefined {
    if (this.behavior.readsTopology) return this.world.hosts.get(this.leader() ?? '');
    this.at ??= this.world.chance.pick(
      [...this.world.hosts.values()].filter((host) => host.server?.role === 'primary'),
    );
    return this.at;
  }
}
