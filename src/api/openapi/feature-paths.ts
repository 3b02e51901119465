// The routes of features in the OpenAPI document. Their responses are described only as JSON.
import { z } from 'zod';
import type { Endpoint } from '../endpoint.ts';
import { schemaOrReference } from './json-schema.ts';

/** `path` is complete, and has segments such as `:id`. */
export interface FeatureRouteInfo extends Pick<Endpoint, 'method' | 'path' | 'doc'> {
  readonly body?: z.ZodType;
  readonly query?: z.ZodType;
}

const TEXT = { type: 'string' };
const PROBLEM = {
  type: 'object',
  properties: { code: TEXT, message: TEXT, hint: TEXT },
  required: ['code', 'message', 'hint'],
};

export const FEATURE_RESPONSES = {
  FeatureResult: { description: 'The result, or with status 202 a task.', content: { 'application/json': {} } },
  FeatureProblem: {
    description: 'The request failed.',
    content: { 'application/json': { schema: PROBLEM }, 'text/html': {} },
  },
};

export function featurePaths(routes: readonly FeatureRouteInfo[]): Readonly<Record<string, object>> {
  const paths: Record<string, object> = {};
  for (const { method, path, doc, body, query } of routes) {
    const template = path.replaceAll(/:(\w+)/g, '{$1}');
    const parameters = [...path.matchAll(/:(\w+)/g)].map(([, name]) => ({
      name,
      in: 'path',
      required: true,
      schema: TEXT,
    }));
    const operation = {
      description: doc,
      security: [{ basic: [] }],
      parameters: query && queryParameters(query, path),
      requestBody:
        method === 'GET' || method === 'DELETE'
          ? undefined
          : { content: { 'application/json': { schema: body && schemaOrReference(body) } } },
      responses: {
        '2XX': { $ref: '#/components/responses/FeatureResult' },
        default: { $ref: '#/components/responses/FeatureProblem' },
      },
    };
    paths[template] = {
      ...(parameters.length > 0 && { parameters }),
      ...paths[template],
      [method.toLowerCase()]: operation,
    };
  }
  return paths;
}

function queryParameters(query: z.ZodType, path: string): readonly object[] {
  const { properties = {}, required = [] } = z.toJSONSchema(query, { io: 'input' });
  return Object.entries(properties)
    .filter(([name]) => !path.split('/').includes(`:${name}`))
    .map(([name, schema]) => ({ name, in: 'query', required: required.includes(name), schema }));
}
