// Notes what was done to the cluster, and its alerts. etcd keeps its events and operations for a shorter time than the history lasts.
import { storedEventsOf } from '../../../api/status/stored-event.ts';
import { MINUTE_MS } from '../../../core/basics/magnitudes.ts';
import { failoverChain, lastRoleChange } from '../../../core/explain/failover-chain.ts';
import type { OperationKind } from '../../../core/operations/kinds.ts';
import type { OperationRecord } from '../../../core/operations/record.ts';
import type { FeatureContext, Query } from '../../feature.ts';
import { listText } from '../../health/condition.ts';
import type { Mark } from '../model.ts';
import type { HistoryStore } from '../store/store.ts';
import { KEPT_MS } from '../tiers.ts';

/** A switchover is marked from its events, like a failover. */
const UNMARKED: readonly string[] = [
  'switchover',
  'inspect',
  'expire',
  'keep',
  'remote restore',
] satisfies OperationKind[];
/** The events of a leader change reach etcd after the leader key does. */
const EVENTS_MS = 2 * MINUTE_MS;

/** Text values can hold secrets, and are only compared. The agent changes the excluded settings with the members' roles. */
const SETTINGS = `
  select name, current_setting(name) as value, vartype <> 'string' or name = 'server_version' as is_shown from pg_settings
  where (source in ('configuration file', 'command line') or name = 'server_version')
    and name !~ '^(primary_|recovery_|restore_command|restart_after_crash|synchronous_standby_names|synchronized_standby_slots)'`;

type Setting = Readonly<{ name: string; value: string; is_shown: boolean }>;

/** `records` are newest first. The primary owns a backup or a drill, and a step of the same kind names the replica that does the work. */
export function operationMarks(records: readonly OperationRecord[]): readonly Mark[] {
  return records
    .filter((record) => record.parent === undefined && record.is_queued !== true && !UNMARKED.includes(record.kind))
    .map(({ id, kind, member, state, started_at: startedAt, ended_at: endedAt }) => {
      const step = records.find((it) => it.parent === id && it.kind === kind);
      // The primary takes over from a replica that has failed.
      const worker = state === 'succeeded' && step?.problem !== undefined ? undefined : step?.member;
      return {
        at_ms: Date.parse(startedAt),
        end_ms: endedAt === undefined ? undefined : Date.parse(endedAt),
        kind,
        text: `${kind} on ${worker ?? member}`,
        ...(worker !== undefined && { is_delegated: true }),
      };
    });
}

export class MarkKeeper {
  readonly #context: FeatureContext<'history'>;
  readonly #store: HistoryStore;
  #stored = new Set<string>();
  /** When each active alert was first seen, by its text. */
  #alerts = new Map<string, number>();
  #leader: { readonly term: number | undefined; readonly sinceMs: number } | undefined;
  #settings: { readonly loadedAt: string; readonly values: ReadonlyMap<string, Setting> } | undefined;

  constructor(context: FeatureContext<'history'>, store: HistoryStore) {
    this.#context = context;
    this.#store = store;
  }

  noteCluster(): void {
    const all = [...operationMarks(this.#context.operations.list()), ...this.#leaderChange(), ...this.#firingAlerts()];
    const marks = new Map(all.map((it) => [JSON.stringify(it), it]));
    for (const [id, mark] of marks)
      if (!this.#stored.has(id) && mark.at_ms > Date.now() - KEPT_MS) this.#store.marks.add({ at: mark.at_ms, mark });
    this.#stored = new Set(marks.keys());
  }

  /** `loadedAt` is when PostgreSQL last read its files. */
  async noteSettings(query: Query, loadedAt: string): Promise<void> {
    const before = this.#settings;
    if (before?.loadedAt === loadedAt) return;
    const values = new Map(((await query(SETTINGS)) as readonly Setting[]).map((row) => [row.name, row]));
    this.#settings = { loadedAt, values };
    if (before === undefined) return;
    const text = listText([
      ...[...values.values()]
        .filter(({ name, value }) => before.values.get(name)?.value !== value)
        .map(({ name, value, is_shown: isShown }) => (isShown ? `${name} = ${value}` : `${name} was changed`)),
      ...[...before.values.keys()].filter((name) => !values.has(name)).map((name) => `${name} was reset`),
    ]);
    const at = Date.parse(loadedAt);
    if (text !== undefined) this.#store.marks.add({ at, mark: { at_ms: at, kind: 'settings', text } });
  }

  /** Like an operation, an alert is stored when it starts, and again with its end. */
  #firingAlerts(): readonly Mark[] {
    const { samples = [] } = this.#context.metricsOf('alerts').find(({ name }) => name === 'kornak_alert_firing') ?? {};
    const texts = samples
      .filter(({ value }) => value > 0)
      .map(({ labels: { alert, member } = {} }) => `alert ${alert}${member ? ` on ${member}` : ''}`);
    const before = this.#alerts;
    const nowMs = Date.now();
    this.#alerts = new Map(texts.map((text) => [text, before.get(text) ?? nowMs]));
    return [...new Map([...before, ...this.#alerts])].map(([text, at]) => ({
      at_ms: at,
      end_ms: this.#alerts.has(text) ? undefined : nowMs,
      kind: 'alert',
      text,
    }));
  }

  #leaderChange(): readonly Mark[] {
    const { view, journals } = this.#context.cluster();
    const term = view?.leader?.term;
    const nowMs = performance.now();
    if (this.#leader === undefined || this.#leader.term !== term) this.#leader = { term, sinceMs: nowMs };
    const change = nowMs - this.#leader.sinceMs < EVENTS_MS ? lastRoleChange(storedEventsOf(journals())) : undefined;
    if (change === undefined) return [];
    const { leader, previous = leader, isSwitchover } = failoverChain(change);
    const kind = isSwitchover ? 'switchover' : 'failover';
    return previous === leader
      ? []
      : [{ at_ms: change.taken.wallMs, kind, text: `${kind} from ${previous} to ${leader}` }];
  }
}
