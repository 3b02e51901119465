// The feature host: the features of one machine, and what they share. The agent or `kornak router` provides its settings.
import { type ApiClientOptions, apiClient } from '../../api/client.ts';
import { exposition } from '../../api/metrics/exposition.ts';
import type { FeatureSources } from '../../config/features/feature-settings.ts';
import { FEATURE_NAMES } from '../../config/features/index.ts';
import { keysFor } from '../../core/layout/keys.ts';
import type { FeatureReply, FeatureRequest } from '../../core/model/feature-messages.ts';
import { etcdDcs } from '../../client/etcd-dcs.ts';
import { HOST_ERRORS } from '../../errors/features/host.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import type { Log } from '../../ports/log.ts';
import { readCrashes } from '../../postgres/observe/health/crash-record.ts';
import { AuditTrail } from '../../store/audit-trail.ts';
import type { EtcdStore } from '../../store/etcd-store.ts';
import { PROCESS_CLOCK } from '../../system/process-clock.ts';
import { exists } from '../../system/write-file.ts';
import type { CrashBreaker } from '../background-work.ts';
import { type ClusterState, LEFTOVERS, type LocalMember } from '../feature.ts';
import type { Registry } from '../registry.ts';
import { refused } from '../reply.ts';
import { ClusterFeed } from './cluster-feed.ts';
import { SharedCrashBreaker } from './crash-breaker.ts';
import { featureKeys } from './feature-keys.ts';
import { FeatureSlot } from './feature-slot.ts';
import { logFailure, featureProblem } from './problem-of.ts';
import type { Shared } from './running-feature.ts';
import { Ticker } from './ticker.ts';
import { LeaderChangeQuiet } from '../../core/operations/leader-change-quiet.ts';

export interface HostOptions {
  readonly registry: Registry;
  readonly namespace: string;
  readonly scope: string;
  readonly name: string;
  readonly stateDir: string;
  readonly store: EtcdStore;
  /** Returns the same object until the configuration changes, so that TLS files are read once. */
  readonly access: () => ApiClientOptions;
  readonly member: LocalMember | undefined;
  readonly log: Log;
  /** Called when the cluster's keys have changed, before the features hear of it. */
  readonly onCluster?: (cluster: ClusterState) => void;
}

const RECONCILE_MS = 1_000;
/** Features start without a view of the cluster if etcd takes longer. */
const FIRST_VIEW_MS = 1_000;

export class Host {
  readonly breaker: CrashBreaker;
  readonly #options: HostOptions;
  readonly #feed: ClusterFeed;
  readonly #slots = new Map<string, FeatureSlot>();
  readonly #ready: Promise<void>;
  #reconciler: NodeJS.Timeout | undefined;
  #isConfigured = false;
  #isStopped = false;

  constructor(options: HostOptions) {
    const { registry, namespace, scope, store, access, onCluster } = options;
    const clusterKeys = keysFor(namespace, scope);
    this.#options = options;
    const quiet = new LeaderChangeQuiet();
    const isQuiet = (): boolean => quiet.isQuiet(PROCESS_CLOCK.bootMs());
    this.#feed = new ClusterFeed(store, clusterKeys, () => {
      quiet.note(this.#feed.state().view, PROCESS_CLOCK.bootMs());
      onCluster?.(this.#feed.state());
      this.changed();
    });
    const clock = PROCESS_CLOCK;
    const feed = this.#feed;
    this.breaker = new SharedCrashBreaker({
      member: options.name,
      clock,
      log: options.log,
      keys: featureKeys({ store, feed, clock, root: `${clusterKeys.features}/host/`, held: new Set() }),
      hasReadEtcd: () => feed.state().view !== undefined,
      crashes: () => readCrashes(options.stateDir),
    });
    const shared: Shared = {
      ...options,
      clusterKeys,
      clock,
      feed,
      isQuiet,
      ticker: new Ticker(clock),
      events: new AuditTrail(store, clusterKeys.featureEvents),
      dcs: etcdDcs(store, namespace, { member: options.name, requestedBy: options.name }),
      callApi: (call) => apiClient(access())(call),
      metricsOf: (name) => this.#slots.get(name)?.running?.metrics() ?? [],
    };
    for (const name of FEATURE_NAMES) {
      const load = registry[name];
      if (load !== undefined) this.#slots.set(name, new FeatureSlot(name, load, shared));
    }
    const late = new Promise<void>((resolve) => PROCESS_CLOCK.after(FIRST_VIEW_MS, resolve));
    this.#ready = Promise.race([this.#feed.start(), late]);
  }

  get isBusy(): boolean {
    return [...this.#slots.values()].some(({ running }) => running?.isBusy === true);
  }

  configure(sources: FeatureSources): void {
    for (const slot of this.#slots.values()) slot.configure(sources);
    void this.#ready.then(() => this.#reconcile());
    if (!this.#isConfigured) void this.#ready.then(() => this.#startWithLeftovers());
    this.#isConfigured = true;
  }

  changed(): void {
    for (const { running } of this.#slots.values()) running?.changed();
  }

  /** Never rejects. */
  async handle(request: FeatureRequest): Promise<FeatureReply> {
    const { feature, method, path } = request;
    const slot = this.#slots.get(feature);
    if (slot === undefined) return refused(404, HOST_ERRORS.noRoute({ feature, method, path }));
    try {
      await this.#ready;
      return await (await slot.ensureStarted()).handle(request);
    } catch (error) {
      if (error instanceof KornakError) return refused(409, error.problem);
      logFailure(this.#options.log, feature, error);
      return refused(500, featureProblem(feature, error));
    }
  }

  /** In Prometheus' text format. */
  metrics(): string {
    const { scope, name } = this.#options;
    const all = [...this.#slots.values()].flatMap(({ running }) => running?.metrics() ?? []);
    const declared = all.map((metric) => ({
      ...metric,
      read: () => (metric.samples.length > 0 ? metric.samples : undefined),
    }));
    return exposition(declared, undefined, { scope, name });
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    clearTimeout(this.#reconciler);
    await Promise.all([...this.#slots.values()].map((slot) => slot.stop()));
    this.#feed.stop();
  }

  /** A slot logs its own failure to start. */
  async #startWithLeftovers(): Promise<void> {
    const start = async ([name, slot]: [string, FeatureSlot]): Promise<void> => {
      const hasLeftovers = await exists(`${this.#options.stateDir}/features/${name}/${LEFTOVERS}.json`);
      if (hasLeftovers && !this.#isStopped) await slot.ensureStarted();
    };
    await Promise.allSettled([...this.#slots].map(start));
  }

  #reconcile(): void {
    clearTimeout(this.#reconciler);
    if (this.#isStopped) return;
    for (const slot of this.#slots.values()) slot.reconcile();
    if ([...this.#slots.values()].every(({ isSettled }) => isSettled)) return;
    this.#reconciler = setTimeout(() => this.#reconcile(), RECONCILE_MS);
  }
}
