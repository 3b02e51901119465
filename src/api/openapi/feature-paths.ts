// The routes of features in the OpenAPI document.
import { z } from 'zod';
import { recordField, recordFromJson } from '../../core/layout/fields.ts';
import type { Endpoint } from '../endpoint.ts';
import { type JsonSchema, schemaOrReference } from './json-schema.ts';

/** `path` is complete, and has segments such as `:id`. */
export interface FeatureRouteInfo extends Pick<Endpoint, 'method' | 'path' | 'doc'> {
  readonly body?: z.ZodType;
  readonly query?: z.ZodType;
  readonly response: z.ZodType;
  /** Of the task that the route starts. */
  readonly result?: z.ZodType;
}

const TEXT = { type: 'string' };
const PROBLEM = { $ref: '#/components/schemas/Problem' };

export const FEATURE_RESPONSES = {
  FeatureProblem: {
    description: 'The request failed.',
    content: { 'application/json': { schema: PROBLEM }, 'text/html': {} },
  },
};

/** `schemas` has the schemas with an `id`, to which the responses refer. */
export function featurePaths(routes: readonly FeatureRouteInfo[]): {
  readonly paths: JsonSchema;
  readonly schemas: JsonSchema;
} {
  const paths: Record<string, object> = {};
  const schemas = {};
  const describe = (schema: z.ZodType): unknown => {
    // As a property, a schema with an id becomes a reference too.
    const text = JSON.stringify(schemaOrReference(z.object({ schema })));
    const converted = recordFromJson(text.replaceAll('#/$defs/', '#/components/schemas/'));
    Object.assign(schemas, converted?.['$defs']);
    return recordField(converted, 'properties')['schema'];
  };
  for (const { method, path, doc, body, query, response, result } of routes) {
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
        ...success(describe(response), result && describe(result)),
        default: { $ref: '#/components/responses/FeatureProblem' },
      },
    };
    paths[template] = {
      ...(parameters.length > 0 && { parameters }),
      ...paths[template],
      [method.toLowerCase()]: operation,
    };
  }
  return { paths, schemas };
}

function success(response: unknown, result: unknown): JsonSchema {
  if (result === undefined)
    return { '2XX': { description: 'The result.', content: { 'application/json': { schema: response } } } };
  const schema = { allOf: [response, { type: 'object', properties: { result } }] };
  return {
    202: { description: 'A task. It has a result once it has succeeded.', content: { 'application/json': { schema } } },
  };
}

function queryParameters(query: z.ZodType, path: string): readonly object[] {
  const { properties = {}, required = [] } = z.toJSONSchema(query, { io: 'input' });
  return Object.entries(properties)
    .filter(([name]) => !path.split('/').includes(`:${name}`))
    .map(([name, schema]) => ({ name, in: 'query', required: required.includes(name), schema }));
}
