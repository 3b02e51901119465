import type { FeatureRequest, SerializedReply } from '../core/model/feature-messages.ts';

/** The agent's access to the feature host. */
export interface FeatureApi {
  has(feature: string): boolean;
  /** Starts the host if necessary. Never rejects: a failure or a timeout is a reply with status 503 or 504. */
  call(request: FeatureRequest, budgetMs: number): Promise<SerializedReply>;
  /** The metrics of the host and its features, in Prometheus' text format. Empty if no feature is in use. */
  metrics(): string | Promise<string>;
}
