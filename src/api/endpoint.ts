import type { ConfigApi } from '../ports/config-api.ts';
import type { RuntimeApi } from '../ports/runtime-api.ts';
import type { Answer } from './http/answer.ts';
import type { Meter } from './metrics/meter.ts';
import type { Query } from './http/query.ts';
import type { JsonObject } from './http/request-body.ts';
import type { Situation } from './status/situation.ts';

export interface ApiRequest {
  readonly path: string;
  readonly query: Query;
  /** {} where the endpoint takes no body or an optional one was not sent. */
  readonly body: JsonObject;
}

/** What handlers answer from. */
export interface HandlerContext {
  readonly runtimeApi: RuntimeApi;
  readonly configApi: ConfigApi;
  readonly scope: string;
  readonly name: string;
  readonly startedMs: number;
  readonly meter: Meter;
  /** undefined until the first cycle has ended. */
  readonly situation: Situation | undefined;
}

/** One line of the contract. */
export interface Endpoint {
  readonly method: 'GET' | 'POST' | 'PATCH' | 'PUT' | 'DELETE';
  /** Matched by its segments, from the left; what follows them is ignored. */
  readonly path: string;
  /** It changes something: who asks must be known where authentication is configured. */
  readonly isUnsafe: boolean;
  /** Members ask it of each other, and must be heard whether the allowlist names them or not. */
  readonly isForMembers?: true;
  readonly body: 'none' | 'optional' | 'required';
  /** How old a snapshot it may answer from; the answer waits a little for a newer one. Without it any will do. */
  readonly maxAgeMs?: number;
  /** Longer than others may take, because people wait for an outcome. Bounds itself. */
  readonly isPatient?: true;
  /** Its answer may be long, and waits its turn. */
  readonly isCostly?: true;
  /** One sentence for the reference. */
  readonly doc: string;
  readonly handle: (request: ApiRequest, context: HandlerContext) => Answer | Promise<Answer>;
}
