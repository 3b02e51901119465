import type { TrialLine } from '../core/config-change/settings-trial.ts';
import type { JsonObject } from './runtime-api.ts';

/** One value of the configuration in effect. */
export interface EffectiveValue {
  /** Keys joined by dots. */
  readonly key: string;
  /** Without secrets. */
  readonly value: unknown;
  /** A file and its line, an environment variable, `/config` or `default`. */
  readonly source: string;
}

/** The REST API's read-only access to this member's configuration. */
export interface ConfigApi {
  /** Sorted by key. */
  effective(): readonly EffectiveValue[];
  /** Tests a dynamic configuration on this member, which can take minutes. Resolves with undefined if another test is running. */
  tryOut(config: JsonObject): Promise<readonly TrialLine[] | undefined>;
}
