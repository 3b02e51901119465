import { periodic } from '../../api/client.ts';
import type { FeatureContext } from '../feature.ts';
import type { KnownMember, Ledger } from './ledger/ledger.ts';
import { addressesOf } from './ledger/roster.ts';
import { fetchReport, type Report, type ReportQuery } from './report.ts';

const FETCH_MS = 1_500;
/** Finding out who is unreachable can take this long, so an answer of this age may be the newer fact. */
const RECENT_MS = 5_000;

type PeerContext = Pick<FeatureContext, 'name' | 'member' | 'callApi' | 'clock'>;

/**
 * Exchanges reports with the other members over their REST APIs. A member only ever fetches, from addresses that it learned
 * from etcd. To spread a change, it asks the others to fetch from it.
 */
export class Peers {
  readonly #context: PeerContext;
  readonly #ledger: () => Ledger;
  readonly #merge: (other: Ledger) => void;
  readonly #reports = new Map<string, Report>();
  readonly #answeredMs = new WeakMap<Report, number>();
  readonly #silent = new Set<string>();
  #exchangedMs = -Infinity;
  #askedMs = -Infinity;

  constructor(context: PeerContext, ledger: () => Ledger, merge: (other: Ledger) => void) {
    this.#context = context;
    this.#ledger = ledger;
    this.#merge = merge;
  }

  /** The reports of the members that answered last time. */
  get reports(): readonly Report[] {
    return [...this.#reports.values()];
  }

  /** The members whose agent gave no answer at all last time. Patroni, and an agent that refuses the request, do answer. */
  get silent(): readonly string[] {
    return this.#others()
      .map(({ name }) => name)
      .filter((name) => this.#silent.has(name));
  }

  get ageMs(): number {
    return this.#context.clock.bootMs() - this.#exchangedMs;
  }

  /** When the newest complete exchange began. One silent member makes it end long after the others have answered. */
  get askedMs(): number {
    return this.#askedMs;
  }

  get sending(): readonly string[] {
    return this.reports.flatMap(({ sending }) => sending);
  }

  /** Members take turns in the order of their names. A machine without an agent comes last, because no member knows of it. */
  positionFor(channelId: string): number {
    const { name, member } = this.#context;
    const isEarlier = (report: Report): boolean => member === undefined || report.member < name;
    return this.reports.filter((report) => report.channels.includes(channelId) && isEarlier(report)).length;
  }

  /** Fetches every report, except from `skipped`. With `hasNews`, each member also fetches this one's. */
  async exchange(skipped: readonly string[], hasNews = false): Promise<void> {
    const startMs = this.#context.clock.bootMs();
    // A member that has just been reconnected would otherwise take itself for the only sender.
    const isOutdated = skipped.some((name) => this.#hasAnsweredAfter(name, startMs - RECENT_MS));
    const asked = this.#others().filter(({ name }) => isOutdated || !skipped.includes(name));
    for (const name of this.#reports.keys()) if (!asked.some((each) => each.name === name)) this.#reports.delete(name);
    for (const name of isOutdated ? [] : skipped) this.#silent.add(name);
    await Promise.all(asked.map((member) => this.#fetch(member, hasNews ? { pull: this.#context.name } : {})));
    this.#askedMs = Math.max(this.#askedMs, startMs);
    this.#exchangedMs = this.#context.clock.bootMs();
  }

  /** Does nothing if the member is unknown. */
  async pull(name: string): Promise<void> {
    const member = this.#others().find((each) => each.name === name);
    if (member !== undefined) await this.#fetch(member, {});
  }

  #hasAnsweredAfter(name: string, ms: number): boolean {
    const report = this.#reports.get(name);
    return report !== undefined && (this.#answeredMs.get(report) ?? ms) > ms;
  }

  #others(): readonly KnownMember[] {
    return addressesOf(this.#ledger()).filter(({ name }) => name !== this.#context.name);
  }

  async #fetch(member: KnownMember, query: ReportQuery): Promise<void> {
    const startMs = this.#context.clock.bootMs();
    const report = await fetchReport(member.apiUrl, periodic(this.#context.callApi), query, FETCH_MS);
    if (!('isSilent' in report)) this.#silent.delete(member.name);
    else if (!this.#hasAnsweredAfter(member.name, startMs)) this.#silent.add(member.name);
    // The address of a removed member may belong to another cluster by now.
    if ('why' in report || report.member !== member.name || !this.#isSameCluster(report.ledger)) {
      if (!this.#hasAnsweredAfter(member.name, startMs)) this.#reports.delete(member.name);
      return;
    }
    this.#reports.set(member.name, report);
    this.#answeredMs.set(report, this.#context.clock.bootMs());
    this.#merge(report.ledger);
  }

  #isSameCluster({ systemId }: Ledger): boolean {
    return [systemId, ''].includes(this.#ledger().systemId) || systemId === '';
  }
}
