// Starts and stops one feature as its settings and requests require.
import { backOffMs } from '../../core/model/back-off.ts';
import { type FeatureSources, featureSettingsOf, isFeatureConfigured } from '../../config/features/feature-settings.ts';
import type { FeatureName, FeatureSettings } from '../../config/features/index.ts';
import { HOST_ERRORS } from '../../errors/features/host.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import type { Feature } from '../feature.ts';
import { logFailure } from './problem-of.ts';
import { RunningFeature, type Shared } from './running-feature.ts';

const RETRY_FIRST_MS = 500;
const RETRY_MAX_MS = 60_000;

export class FeatureSlot {
  readonly #name: FeatureName;
  readonly #load: () => Promise<Feature>;
  readonly #shared: Shared;
  /** The last valid settings. */
  #settings: FeatureSettings[FeatureName] | undefined;
  #invalid: KornakError | undefined;
  #sources: FeatureSources = { local: {}, shared: {} };
  #isConfigured = false;
  #isRemoved = false;
  #running: RunningFeature | undefined;
  #starting: Promise<RunningFeature> | undefined;
  #stopping = Promise.resolve();
  #failures = 0;
  #retryAtMs = 0;

  constructor(name: FeatureName, load: () => Promise<Feature>, shared: Shared) {
    this.#name = name;
    this.#load = load;
    this.#shared = shared;
  }

  get running(): RunningFeature | undefined {
    return this.#running;
  }

  /** `reconcile` has nothing to do until the settings change. */
  get isSettled(): boolean {
    const isActive = this.#running !== undefined;
    return this.#isConfigured ? isActive : !(this.#isRemoved && isActive);
  }

  configure(sources: FeatureSources): void {
    const feature = this.#name;
    const wasConfigured = this.#isConfigured;
    this.#sources = sources;
    const decoded = featureSettingsOf(sources, feature);
    const invalid =
      'errors' in decoded
        ? new KornakError(HOST_ERRORS.invalidSettings({ feature, detail: decoded.errors.join('; ') }))
        : undefined;
    if (invalid !== undefined && invalid.message !== this.#invalid?.message)
      logFailure(this.#shared.log, feature, invalid);
    this.#invalid = invalid;
    if (!('settings' in decoded)) return;
    this.#settings = decoded.settings;
    this.#isConfigured = isFeatureConfigured(sources, feature);
    this.#isRemoved = !this.#isConfigured && (wasConfigured || this.#isRemoved);
    this.#retryAtMs = 0;
  }

  /** Starts a configured feature. Stops one whose settings were removed, once its tasks have ended. */
  reconcile(): void {
    if (this.#isRemoved && this.#running?.isBusy === false) {
      this.#isRemoved = false;
      void this.stop();
    }
    const isDue = this.#isConfigured && this.#shared.clock.bootMs() >= this.#retryAtMs;
    if (isDue && this.#running === undefined) this.ensureStarted().catch(() => undefined);
  }

  ensureStarted(): Promise<RunningFeature> {
    if (this.#running !== undefined) return Promise.resolve(this.#running);
    this.#starting ??= this.#start().finally(() => (this.#starting = undefined));
    return this.#starting;
  }

  stop(): Promise<void> {
    if (this.#running !== undefined) this.#stopping = this.#running.stop();
    this.#running = undefined;
    return this.#stopping;
  }

  async #start(): Promise<RunningFeature> {
    const first = this.#settings;
    if (first === undefined)
      throw this.#invalid ?? new KornakError(HOST_ERRORS.unavailable({ detail: 'it is starting' }));
    await this.#stopping;
    let feature: RunningFeature | undefined;
    try {
      feature = new RunningFeature(await this.#load(), this.#shared);
      await feature.start({
        settings: () => this.#settings ?? first,
        sources: () => this.#sources,
        isConfigured: () => this.#isConfigured,
      });
    } catch (error) {
      this.#stopping = feature?.stop() ?? this.#stopping;
      this.#retryAtMs = this.#shared.clock.bootMs() + backOffMs(this.#failures + 1, RETRY_FIRST_MS, RETRY_MAX_MS);
      this.#failures += 1;
      logFailure(this.#shared.log, this.#name, error);
      throw error;
    }
    this.#failures = 0;
    this.#isRemoved = false;
    this.#running = feature;
    // Changes during the start were not delivered.
    feature.changed();
    return feature;
  }
}
