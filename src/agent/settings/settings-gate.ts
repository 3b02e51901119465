// Between what people write and what PostgreSQL is given. It works beside the loop and holds up no decision: the core sees
// settings only once they have passed (docs/adr/0024).
import { isDeepStrictEqual } from 'node:util';
import type { SettingsStatus } from '../../core/model/cluster.ts';
import type { LocalPostgres } from '../../core/model/local-postgres.ts';
import { known } from '../../core/model/seen.ts';
import type { Snapshot } from '../../core/model/snapshot.ts';
import { type Turn, turnOf } from '../../core/settings/settings-trial.ts';
import type { Log } from '../../ports/log.ts';
import { oneAfterAnother } from '../one-after-another.ts';
import type { LiveConfig } from './live-config.ts';
import type { TriedSettings } from './tried-settings.ts';

/** What the core is told; another object whenever something of it changes. */
export interface Told {
  readonly localRevision: number;
  readonly settings: SettingsStatus | undefined;
  readonly isTestingLocal: boolean;
  /** Where the server listens now, which is not where it is to until it is restarted. */
  readonly connUrl: string;
}

interface GateParts {
  readonly live: LiveConfig;
  readonly tried: TriedSettings;
  readonly log: Log;
  readonly wake: () => void;
}

/** Who is to try first and says nothing for so long is not waited for. */
const FIRST_MS = 60_000;
const REPORTED_LENGTH_MAX = 300;

export class SettingsGate {
  told: Told;
  /** The role that only the loop knows of. */
  leadsStandby = false;
  readonly #parts: GateParts;
  readonly #work: () => void;
  #snapshot: Snapshot | undefined;
  /** The revision of /config that was read last, and when. */
  #read: { readonly revision: number; readonly atMs: number } | undefined;
  /** The server is to be told its settings, whether they have changed or not. */
  #isAsked = false;
  #isReadingLocal = false;
  #isLocalUntested = false;
  #isSettled = false;
  #hasServed = false;

  constructor(parts: GateParts) {
    this.#parts = parts;
    this.told = {
      localRevision: 0,
      settings: undefined,
      isTestingLocal: false,
      connUrl: parts.live.now.postgresql.connUrl,
    };
    this.#work = oneAfterAnother(
      () => this.#settle(),
      (error) => parts.log.log('ERROR', 'changed settings could not be tried', { error }),
    );
  }

  /** Before the loop begins. A server that is yet to be started gets what was changed meanwhile, unless somebody waits for this agent. */
  async begin({ postmaster, data }: LocalPostgres, isAwaited: boolean): Promise<void> {
    const { tried, live } = this.#parts;
    await tried.begin();
    for (const which of postmaster === undefined && !isAwaited ? (['local', 'shared', 'local'] as const) : [])
      await tried.settle(which, data.kind === 'cluster');
    this.told = { ...this.told, connUrl: live.now.postgresql.connUrl };
  }

  /** After each cycle of the loop. */
  look(snapshot: Snapshot): void {
    this.#snapshot = snapshot;
    this.#noteShared(snapshot);
    this.#noteServer(snapshot);
    if (!this.#hasServed && snapshot.member?.state === 'running') {
      // Whoever started this agent may have brought what an earlier one lacked.
      [this.#hasServed, this.#isSettled] = [true, false];
      this.#parts.tried.reconsider();
    }
    if (!this.#isSettled) this.#work();
  }

  /** Runs a reload of the local file. A restart that is requested meanwhile waits for its outcome. */
  async duringReload(reload: () => Promise<void>): Promise<void> {
    this.#isReadingLocal = true;
    this.#tell({});
    try {
      await reload();
    } finally {
      this.#isReadingLocal = false;
      this.#tell({});
    }
  }

  /** The own file was read again. */
  reloaded(): void {
    this.#parts.tried.reconsider();
    this.#isAsked = true;
    this.#isLocalUntested = true;
    this.#work();
  }

  #noteShared({ observation, atMs }: Snapshot): void {
    const { live, log } = this.#parts;
    const stored = known(observation.cluster)?.config;
    if (stored === undefined || stored.revision === this.#read?.revision) return;
    this.#read = { revision: stored.revision, atMs };
    this.#isSettled = false;
    if (stored.value === undefined) return;
    const before = live.outcome.warnings;
    live.take({ shared: stored.value.raw });
    for (const text of live.outcome.warnings) if (!before.includes(text)) log.log('WARNING', text);
  }

  #noteServer({ observation, member }: Snapshot): void {
    const { connUrl, port, listenAddresses, byRole } = this.#parts.live.now.postgresql;
    if (connUrl !== this.told.connUrl) {
      const running = new Map(known(observation.postgres.sql)?.startup?.map(({ name, value }) => [name, value]));
      const isThere = running.get('port') === String(port) && running.get('listen_addresses') === listenAddresses;
      if (isThere || observation.postgres.postmaster === undefined) this.#tell({ connUrl });
    }
    const leadsStandby = member?.role === 'standby_leader';
    if (leadsStandby === this.leadsStandby || member?.state !== 'running') return;
    this.leadsStandby = leadsStandby;
    if (!isDeepStrictEqual(byRole.replica, byRole.standby_leader))
      this.#tell({ localRevision: this.told.localRevision + 1 });
  }

  /** Tells the core once for all that has passed, so that the server is reloaded once. */
  async #settle(): Promise<void> {
    const { tried } = this.#parts;
    const hasData = this.#snapshot?.observation.postgres.data.kind === 'cluster';
    let isChanged = this.#isAsked;
    this.#isAsked = false;
    isChanged = (await tried.settle('local', hasData)) || isChanged;
    if (this.#turn().kind === 'go') isChanged = (await tried.settle('shared', hasData)) || isChanged;
    this.#isSettled = !tried.isDue('local') && !tried.isDue('shared');
    // The file may have been read once more in the meantime.
    this.#isLocalUntested = this.#isAsked;
    this.#tell({ localRevision: this.told.localRevision + Number(isChanged), settings: this.#standing() });
  }

  /** A member whose server does not run waits for nobody: the change may be what it needs. */
  #turn(): Turn {
    const { lastCluster, member, observation, atMs = 0 } = this.#snapshot ?? {};
    if (lastCluster === undefined || observation === undefined) return { kind: 'go' };
    const turn = turnOf(lastCluster.view, observation.self.name);
    const isPatient = member?.state === 'running' && atMs - (this.#read?.atMs ?? 0) <= FIRST_MS;
    return turn.kind === 'wait' && !isPatient ? { kind: 'go' } : turn;
  }

  #standing(): SettingsStatus | undefined {
    const { tried } = this.#parts;
    if (this.#read === undefined) return undefined;
    const { local, shared } = tried.accepted;
    const corrected = [...local.corrected, ...shared.corrected].join('; ');
    return {
      ...this.#ofShared(this.#read.revision),
      refusedLocal: shortened(tried.refusal('local')),
      corrected: shortened(corrected === '' ? undefined : corrected),
    };
  }

  /** Until /config is settled, what was last said of it stands. */
  #ofShared(revision: number): SettingsStatus {
    const { tried } = this.#parts;
    if (!tried.isDue('shared')) return { revision, refused: shortened(tried.refusal('shared')) };
    const turn = this.#turn();
    return turn.kind === 'refused' ? { revision, refused: turn.why } : (this.told.settings ?? { revision: 0 });
  }

  #tell(change: Partial<Told>): void {
    const told = { ...this.told, ...change, isTestingLocal: this.#isReadingLocal || this.#isLocalUntested };
    if (isDeepStrictEqual(told, this.told)) return;
    this.told = told;
    this.#parts.wake();
  }
}

function shortened(text: string | undefined): string | undefined {
  return text !== undefined && text.length > REPORTED_LENGTH_MAX ? `${text.slice(0, REPORTED_LENGTH_MAX)}…` : text;
}
