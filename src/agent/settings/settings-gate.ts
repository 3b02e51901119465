// Tests changed settings before PostgreSQL gets them. It runs outside the HA loop and delays no decision: the core sees settings
// only after they have passed (docs/adr/0024).
import { isDeepStrictEqual } from 'node:util';
import type { SettingsStatus } from '../../core/model/cluster.ts';
import type { LocalPostgres } from '../../core/model/local-postgres.ts';
import { known } from '../../core/model/seen.ts';
import type { Snapshot } from '../../core/model/snapshot.ts';
import { type Turn, turnOf } from '../../core/config-change/settings-trial.ts';
import { AGENT_ERRORS } from '../../errors/agent.ts';
import { problemFields } from '../../errors/problem.ts';
import type { Log } from '../../ports/log.ts';
import { oneAfterAnother } from '../one-after-another.ts';
import type { LiveConfig } from './live-config.ts';
import type { TriedSettings } from './tried-settings.ts';

/** The state that the core sees. Every change creates a new object. */
export interface PublishedSettings {
  readonly localRevision: number;
  readonly settings: SettingsStatus | undefined;
  readonly isTestingLocal: boolean;
  /** The address that the server listens on now. A new address applies only after a restart. */
  readonly connUrl: string;
}

interface GateParts {
  readonly live: LiveConfig;
  readonly tried: TriedSettings;
  readonly log: Log;
  readonly wake: () => void;
}

/** Maximum wait for the member that tests a change first. */
const FIRST_MS = 60_000;
const REPORTED_LENGTH_MAX = 300;

export class SettingsGate {
  published: PublishedSettings;
  /** Whether this member is the standby leader, which only the HA loop knows. */
  leadsStandby = false;
  readonly #parts: GateParts;
  readonly #work: () => void;
  #snapshot: Snapshot | undefined;
  /** The revision of /config that was read last, and when. */
  #read: { readonly revision: number; readonly atMs: number } | undefined;
  /** Reload the server even if its settings have not changed. */
  #isAsked = false;
  #isReadingLocal = false;
  #isLocalUntested = false;
  #isSettled = false;
  #hasServed = false;

  constructor(parts: GateParts) {
    this.#parts = parts;
    this.published = {
      localRevision: 0,
      settings: undefined,
      isTestingLocal: false,
      connUrl: parts.live.now.postgresql.connUrl,
    };
    this.#work = oneAfterAnother(
      () => this.#settle(),
      (error) =>
        parts.log.log('ERROR', 'could not test the changed settings', {
          ...problemFields(AGENT_ERRORS.internal({ detail: String(error) })),
          error,
        }),
    );
  }

  /** Runs before the HA loop starts. A stopped server gets the latest settings, unless a leader is waiting for this agent. */
  async begin({ postmaster, data }: LocalPostgres, isAwaited: boolean): Promise<void> {
    const { tried, live } = this.#parts;
    await tried.begin();
    for (const which of postmaster === undefined && !isAwaited ? (['local', 'shared', 'local'] as const) : [])
      await tried.settle(which, data.kind === 'cluster');
    this.published = { ...this.published, connUrl: live.now.postgresql.connUrl };
  }

  /** Called after each HA cycle. */
  look(snapshot: Snapshot): void {
    this.#snapshot = snapshot;
    this.#noteShared(snapshot);
    this.#noteServer(snapshot);
    if (!this.#hasServed && snapshot.member?.state === 'running') {
      // A library or file that was missing may have been installed since the previous agent ran.
      this.#hasServed = true;
      this.#isSettled = false;
      this.#parts.tried.reconsider();
    }
    if (!this.#isSettled) this.#work();
  }

  /** Runs a reload of the local file. A restart that is requested meanwhile waits for its outcome. */
  async duringReload(reload: () => Promise<void>): Promise<void> {
    this.#isReadingLocal = true;
    this.#publish({});
    try {
      await reload();
    } finally {
      this.#isReadingLocal = false;
      this.#publish({});
    }
  }

  /** Called after the local configuration has been reloaded. */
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
    if (connUrl !== this.published.connUrl) {
      const running = new Map(known(observation.postgres.sql)?.startup?.map(({ name, value }) => [name, value]));
      const isThere = running.get('port') === String(port) && running.get('listen_addresses') === listenAddresses;
      if (isThere || observation.postgres.postmaster === undefined) this.#publish({ connUrl });
    }
    const leadsStandby = member?.role === 'standby_leader';
    if (leadsStandby === this.leadsStandby || member?.state !== 'running') return;
    this.leadsStandby = leadsStandby;
    if (!isDeepStrictEqual(byRole.replica, byRole.standby_leader))
      this.#publish({ localRevision: this.published.localRevision + 1 });
  }

  /** Publishes all accepted changes together, so that the server is reloaded only once. */
  async #settle(): Promise<void> {
    const { tried } = this.#parts;
    const hasData = this.#snapshot?.observation.postgres.data.kind === 'cluster';
    let isChanged = this.#isAsked;
    this.#isAsked = false;
    isChanged = (await tried.settle('local', hasData)) || isChanged;
    if (this.#turn().kind === 'go') isChanged = (await tried.settle('shared', hasData)) || isChanged;
    this.#isSettled = !tried.isDue('local') && !tried.isDue('shared');
    // The file may have been reloaded again in the meantime.
    this.#isLocalUntested = this.#isAsked;
    this.#publish({ localRevision: this.published.localRevision + Number(isChanged), settings: this.#status() });
  }

  /** A member whose server is down does not wait for its turn, because the change may be the fix. */
  #turn(): Turn {
    const { lastCluster, member, observation, atMs = 0 } = this.#snapshot ?? {};
    if (lastCluster === undefined || observation === undefined) return { kind: 'go' };
    const turn = turnOf(lastCluster.view, observation.self.name);
    const isPatient = member?.state === 'running' && atMs - (this.#read?.atMs ?? 0) <= FIRST_MS;
    return turn.kind === 'wait' && !isPatient ? { kind: 'go' } : turn;
  }

  #status(): SettingsStatus | undefined {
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

  /** The last status stays published until the new /config has been tested. */
  #ofShared(revision: number): SettingsStatus {
    const { tried } = this.#parts;
    if (!tried.isDue('shared')) return { revision, refused: shortened(tried.refusal('shared')) };
    const turn = this.#turn();
    return turn.kind === 'refused' ? { revision, refused: turn.why } : (this.published.settings ?? { revision: 0 });
  }

  #publish(change: Partial<PublishedSettings>): void {
    const published = { ...this.published, ...change, isTestingLocal: this.#isReadingLocal || this.#isLocalUntested };
    if (isDeepStrictEqual(published, this.published)) return;
    this.published = published;
    this.#parts.wake();
  }
}

function shortened(text: string | undefined): string | undefined {
  return text !== undefined && text.length > REPORTED_LENGTH_MAX ? `${text.slice(0, REPORTED_LENGTH_MAX)}…` : text;
}
