import type { TrialLine } from '../core/settings/settings-trial.ts';
import type { JsonObject } from './runtime-api.ts';

/** One value of the configuration in force. */
export interface EffectiveValue {
  /** Keys joined by dots. */
  readonly key: string;
  /** Without secrets. */
  readonly value: unknown;
  /** A file and its line, an environment variable, `/config` or `default`. */
  readonly source: string;
}

/** Where the REST API asks about the configuration of this member. Nothing here changes it. */
export interface ConfigApi {
  /** By key. */
  effective(): readonly EffectiveValue[];
  /** What this member would make of that dynamic configuration, within minutes; undefined: it is trying another one. */
  tryOut(config: JsonObject): Promise<readonly TrialLine[] | undefined>;
}
