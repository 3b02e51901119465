import { STATUS_CODES } from 'node:http';
import { CONTRACT, HEALTH_CHECK } from '../contract.ts';
import type { Endpoint } from '../endpoint.ts';
import { FEATURE_RESPONSES, featurePaths, type FeatureRouteInfo } from './feature-paths.ts';
import { componentSchemas, type JsonSchema, schemaOrReference } from './json-schema.ts';
import { HEALTH_SHAPE, type Shape, SHAPES } from './shapes.ts';

/** The commonly used names. src/api/status/health.ts accepts more. */
const CHECKS =
  'primary master read-write leader standby-leader replica read-only health sync quorum async read-only-sync read-only-quorum'.split(
    ' ',
  );
const TEXT = { type: 'string' };
const ERROR_HEADERS = { 'X-Kornak-Error-Code': { $ref: '#/components/headers/ErrorCode' } };

function shapeOf({ method, path }: Endpoint): Shape {
  return SHAPES[`${method} ${path}`] ?? HEALTH_SHAPE;
}

/** The routes that an endpoint serves, each with its description: its path, its path with an ID, or both. */
export function documentedRoutes(endpoint: Endpoint): readonly Endpoint[] {
  return [endpoint.path, `${endpoint.path}/:id`].flatMap((path) => {
    const shape = SHAPES[`${endpoint.method} ${path}`];
    return shape === undefined ? [] : [{ ...endpoint, path, doc: shape.doc ?? endpoint.doc ?? '' }];
  });
}

/** Every status that the endpoint returns, except for internal errors. */
export function answersOf(endpoint: Endpoint): Shape['answers'] {
  return {
    503: 'Temporarily unavailable; the body has the reason.',
    ...(endpoint.isUnsafe && {
      401: 'The credentials are missing or wrong.',
      403: 'The address or certificate of the client is not allowed.',
    }),
    ...(endpoint.body !== 'none' && {
      400: 'The body is invalid.',
      411: 'Content-Length is missing.',
      413: 'The body exceeds 1 MiB.',
    }),
    ...((endpoint.isCostly === true || endpoint.body !== 'none') && {
      429: 'Too many expensive requests are waiting.',
    }),
    ...shapeOf(endpoint).answers,
  };
}

export function openApiDocument(version: string, featureRoutes: readonly FeatureRouteInfo[] = []): JsonSchema {
  const get = operation(HEALTH_CHECK);
  const bare = operation(HEALTH_CHECK, null);
  const check = { get, head: bare, options: bare };
  const paths: Record<string, object> = {
    '/': check,
    '/{check}': {
      parameters: [{ name: 'check', in: 'path', required: true, schema: { ...TEXT, enum: CHECKS } }],
      ...check,
    },
  };
  for (const route of CONTRACT.flatMap(documentedRoutes)) {
    const path = route.path.replace(':id', '{id}');
    const parameters = path === route.path ? undefined : [{ name: 'id', in: 'path', required: true, schema: TEXT }];
    paths[path] = { parameters, ...paths[path], [route.method.toLowerCase()]: operation(route) };
  }
  const features = featurePaths(featureRoutes);
  const headers = { ErrorCode: { description: 'A code from docs/reference/errors.md.', schema: TEXT } };
  const securitySchemes = { basic: { type: 'http', scheme: 'basic' } };
  return {
    openapi: '3.1.0',
    info: { title: 'Kornak', version },
    paths: { ...paths, ...features.paths },
    components: {
      schemas: { ...componentSchemas(), ...features.schemas },
      headers,
      responses: FEATURE_RESPONSES,
      securitySchemes,
    },
  };
}

function operation(endpoint: Endpoint, mediaType = shapeOf(endpoint).mediaType): JsonSchema {
  const { query, takes } = shapeOf(endpoint);
  const answers = Object.entries(answersOf(endpoint));
  return {
    description: endpoint.doc,
    security: endpoint.isUnsafe ? [{ basic: [] }] : undefined,
    parameters:
      query && Object.entries(query).map(([name, description]) => ({ name, in: 'query', description, schema: TEXT })),
    requestBody: takes && {
      required: endpoint.body === 'required',
      content: { 'application/json': { schema: schemaOrReference(takes) } },
    },
    responses: Object.fromEntries(answers.map(([status, answer]) => [status, response(status, answer, mediaType)])),
  };
}

function response(
  status: string,
  answer: Shape['answers'][number],
  mediaType: Shape['mediaType'] = 'text/html',
): JsonSchema {
  const description = typeof answer === 'string' ? answer : STATUS_CODES[status];
  if (mediaType === null) return { description };
  if (typeof answer !== 'string')
    return { description, content: { 'application/json': { schema: schemaOrReference(answer) } } };
  const headers = Number(status) >= 400 ? ERROR_HEADERS : undefined;
  return { description, headers, content: { [status === '200' ? mediaType : 'text/html']: {} } };
}
