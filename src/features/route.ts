// Declares a feature's routes, each with the schemas of its body, its query and its response.
import type { z } from 'zod';
import type { SchemaOf } from '../client/endpoint.ts';
import type { FeatureReply } from '../core/model/feature-messages.ts';
import { HOST_ERRORS } from '../errors/features/host.ts';
import type { FeatureRoute, RouteRequest } from './feature.ts';
import { refused, type Reply } from './reply.ts';

export interface ValidRequest<Body, Query> extends Omit<RouteRequest, 'body' | 'query'> {
  readonly body: Body;
  readonly query: Query;
}

export interface RouteDefinition<State, Body, Query, Response> extends Pick<
  FeatureRoute<State>,
  'method' | 'path' | 'doc'
> {
  /** Use `z.strictObject` where a mistyped field, such as `dry_run`, would do harm. */
  readonly body?: z.ZodType<Body>;
  /** It also receives the parameters in the path. All values arrive as text. */
  readonly query?: z.ZodType<Query>;
  /** It comes with `method` and `path` from the feature's api.ts. */
  readonly response: SchemaOf<Response>;
  handle(request: ValidRequest<Body, Query>, state: State): NoInfer<Reply<Response> | Promise<Reply<Response>>>;
}

/** The first thing that is wrong with a request. */
export interface Invalid {
  /** Empty if it concerns the whole body. */
  readonly field: string;
  /** The schema's message. */
  readonly message: string;
  /** Both, for an error message. */
  readonly detail: string;
}

export type DefineRoute<State> = <Body = unknown, Query = unknown, Response = unknown>(
  definition: RouteDefinition<State, Body, Query, Response>,
) => FeatureRoute<State>;

/** `reject` builds the feature's response to an invalid request, with its own status and error code. The default is 400. */
export function routesOf<State>(
  reject: (invalid: Invalid, request: RouteRequest) => FeatureReply = ({ detail }) =>
    refused(400, HOST_ERRORS.invalidRequest({ detail })),
): DefineRoute<State> {
  return <Body, Query, Response>(definition: RouteDefinition<State, Body, Query, Response>) => ({
    ...definition,
    handle(request, state) {
      const body = definition.body?.safeParse(request.body);
      const query = definition.query?.safeParse({ ...request.query, ...request.params });
      const error = body?.error ?? query?.error;
      if (error !== undefined) return reject(invalidOf(error), request);
      return definition.handle({ ...request, body: body?.data as Body, query: query?.data as Query }, state);
    },
  });
}

export function invalidOf({ issues: [issue] }: z.ZodError): Invalid {
  const field = issue?.path.join('.') ?? '';
  const message = issue?.message ?? 'invalid input';
  return { field, message, detail: field === '' ? message : `${field}: ${message}` };
}
