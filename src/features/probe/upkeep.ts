// Decides when the primary repairs the roles. PgBouncer's is repaired only on request, because that reaches into users' databases.
// Only a database without the lookup function gets it unasked.
import pLimit from 'p-limit';
import type { FeatureContext, LocalMember } from '../feature.ts';
import { NewDatabases } from '../routing/pgbouncer/new-databases.ts';
import { probeStatus } from './current-status.ts';
import { mayWrite } from './planned.ts';
import { repairPooler, repairProbe } from './repair.ts';

const RETRY_MS = 20_000;
const SUSPECT_HOPS: ReadonlySet<string | undefined> = new Set(['probe', 'pgbouncer']);

export class Upkeep {
  readonly #context: FeatureContext<'probe'>;
  readonly #member: LocalMember;
  #checked: { readonly term: number | undefined; readonly atMs: number } | undefined;
  #databases: { readonly term: number | undefined; readonly known: NewDatabases } | undefined;
  readonly #inTurn = pLimit(1);

  constructor(context: FeatureContext<'probe'>, member: LocalMember) {
    this.#context = context;
    this.#member = member;
  }

  /** Checks the probe's role and database once in each term, and while they may be why it fails. */
  async review(): Promise<void> {
    const context = this.#context;
    if (!context.settings().isEnabled || this.#member.status()?.isPrimary !== true) return;
    const term = context.cluster().view?.leader?.term;
    const atMs = context.clock.bootMs();
    const checked = this.#checked;
    const isChecked = checked !== undefined && checked.term === term;
    if ((isChecked && (atMs - checked.atMs < RETRY_MS || !this.#isSuspect())) || !mayWrite(context)) return;
    this.#checked = { term, atMs };
    await this.#alone(() => repairProbe(this.#member));
  }

  /** Each term starts afresh, because a failover or a restore can have lost the function again. */
  async reviewDatabases(): Promise<void> {
    const context = this.#context;
    if (!context.settings().isEnabled || this.#member.status()?.isPrimary !== true || !mayWrite(context)) return;
    const term = context.cluster().view?.leader?.term;
    if (this.#databases === undefined || this.#databases.term !== term)
      this.#databases = { term, known: new NewDatabases(this.#member, (level, text) => context.log.log(level, text)) };
    const { known } = this.#databases;
    await this.#alone(() => known.review().then(() => []));
  }

  /** Returns what it changed. Only a primary changes anything. */
  async repairAll(): Promise<readonly string[]> {
    if (this.#member.status()?.isPrimary !== true) return [];
    const { isEnabled, poolerAuthFile } = this.#context.settings();
    const pooler = await this.#alone(() => repairPooler(this.#member, poolerAuthFile));
    return [...pooler, ...(isEnabled ? await this.#alone(() => repairProbe(this.#member)) : [])];
  }

  #isSuspect(): boolean {
    const { prober, endpoints, commit_failure: commit } = probeStatus(this.#context.keys);
    return (
      prober === null || commit?.hop === 'probe' || endpoints.some(({ failure }) => SUSPECT_HOPS.has(failure?.hop))
    );
  }

  async #alone(repair: () => Promise<readonly string[]>): Promise<readonly string[]> {
    const changes = await this.#inTurn(repair);
    if (changes.length > 0) this.#context.publish({ kind: 'probe.repaired', text: changes.join('; ') });
    return changes;
  }
}
