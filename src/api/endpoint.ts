import type { ConfigApi } from '../ports/config-api.ts';
import type { FeatureApi } from '../ports/feature-api.ts';
import type { RecentLine } from '../ports/log.ts';
import type { RuntimeApi } from '../ports/runtime-api.ts';
import type { Answer } from './http/answer.ts';
import type { Meter } from './metrics/meter.ts';
import type { AnswerCache } from './http/answer-cache.ts';
import type { Query } from './http/query.ts';
import type { JsonObject } from './http/request-body.ts';
import type { Situation } from './status/situation.ts';

export interface ApiRequest {
  readonly path: string;
  readonly query: Query;
  /** Empty if the endpoint takes no body, or if an optional body was not sent. */
  readonly body: JsonObject;
  /** The caller may use the guarded routes. On an open route it is false, unless the route `showsMoreToAdmitted`. */
  readonly isAdmitted: boolean;
}

/** The data available to a handler. */
export interface HandlerContext {
  readonly runtimeApi: RuntimeApi;
  readonly configApi: ConfigApi;
  readonly scope: string;
  readonly name: string;
  readonly startedMs: number;
  readonly cache: AnswerCache;
  readonly meter: Meter;
  readonly recentLog?: (() => readonly RecentLine[]) | undefined;
  readonly features?: FeatureApi | undefined;
  /** Undefined until the first HA cycle has completed. */
  readonly situation: Situation | undefined;
}

/** One entry in the table of endpoints. */
export interface Endpoint {
  readonly method: 'GET' | 'POST' | 'PATCH' | 'PUT' | 'DELETE';
  /** Matched as a prefix, segment by segment. */
  readonly path: string;
  /** Guarded: only admitted callers may use it. */
  readonly isUnsafe: boolean;
  /** Open, but what is likely to be a secret is masked for a caller who may not use the guarded routes. */
  readonly showsMoreToAdmitted?: true;
  /** Members call it on each other, so they are admitted even if the allowlist omits them. */
  readonly isForMembers?: true;
  readonly body: 'none' | 'optional' | 'required';
  /** Maximum age of the snapshot. The handler waits briefly for a newer one. If unset, any snapshot is used. */
  readonly maxAgeMs?: number;
  /** Exempt from the common timeout, because the caller waits for an outcome. The handler has its own deadline. */
  readonly isPatient?: true;
  /** The response can be large, so such requests are served one at a time. */
  readonly isCostly?: true;
  /** The response depends only on the snapshot, and is reused for a moment. */
  readonly isCached?: true;
  /** Forwarded to the feature host. Its body may hold secrets under any name. */
  readonly isFeature?: true;
  /** One sentence for the reference, unless agent-api.ts has it. */
  readonly doc?: string;
  readonly handle: (request: ApiRequest, context: HandlerContext) => Answer | Promise<Answer>;
}
