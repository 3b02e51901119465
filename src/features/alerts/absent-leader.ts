// PostgreSQL keeps accepting writes while the leader's agent restarts. Only a login shows that, because a server that is shutting
// down or recovering answers on its port too.
import { addressOf } from '../../api/status/cluster-document.ts';
import type { ClusterView } from '../../core/model/cluster.ts';
import type { FeatureContext } from '../feature.ts';
import { isPrimaryOfCluster } from '../health/facts/unmanaged-primaries.ts';
import { isSilent, type MemberSnapshot } from '../health/snapshot.ts';

/** Whether the PostgreSQL of this member runs as a primary. Never rejects. */
export type ServerCheck = (name: string) => Promise<boolean>;

interface Absence {
  readonly name: string;
  /** Ends the logins to a leader whose REST API stays out of reach. */
  readonly endMs: number;
  isChecking: boolean;
  /** When the last login began, if it found a primary. */
  writableMs: number | undefined;
}

/** A router has no login. */
export function serverCheckOf(context: FeatureContext<'alerts'>): ServerCheck {
  return (name) => {
    const { member } = context;
    const published = context.cluster().view?.members.find((each) => each.name === name)?.data.connUrl;
    const { host, port } = addressOf(published ?? member?.status()?.connUrls?.[name]);
    if (member === undefined || host === undefined || port === undefined) return Promise.resolve(false);
    return isPrimaryOfCluster(context, member, { host, port });
  };
}

/** No round waits for a login, so a dead host does not delay its alert. */
export class AbsentLeader {
  readonly #clock: FeatureContext['clock'];
  readonly #checkServer: ServerCheck;
  #absence: Absence | undefined;

  constructor(clock: FeatureContext['clock'], checkServer: ServerCheck) {
    this.#clock = clock;
    this.#checkServer = checkServer;
  }

  /** Begins or ends an absence. */
  note(probes: readonly MemberSnapshot[], view: ClusterView | undefined): void {
    const name = probes.find((probe) => probe.name === view?.leader?.name && isAbsent(probe))?.name;
    if (name === this.#absence?.name) return;
    // The next agent renews the lease once before it answers.
    const endMs = this.#clock.bootMs() + 2 * (view?.config.value?.ttlMs ?? 0);
    this.#absence = name === undefined ? undefined : { name, endMs, isChecking: false, writableMs: undefined };
    this.check();
  }

  /** Starts a login during an absence, unless one is running. */
  check(): void {
    const absence = this.#absence;
    const nowMs = this.#clock.bootMs();
    if (absence?.isChecking === false && nowMs < absence.endMs) void this.#logIn(absence, nowMs);
  }

  wasWritableAfter(ms: number): boolean {
    return (this.#absence?.writableMs ?? -Infinity) > ms;
  }

  async #logIn(absence: Absence, nowMs: number): Promise<void> {
    absence.isChecking = true;
    absence.writableMs = (await this.#checkServer(absence.name)) ? nowMs : undefined;
    absence.isChecking = false;
  }
}

/** Until its first HA cycle, an agent answers without knowing the state of PostgreSQL. */
function isAbsent(probe: MemberSnapshot): boolean {
  const { status, isLate } = probe;
  return isSilent(probe) ? isLate !== true : status?.state === 'starting' && status.role === 'uninitialized';
}
