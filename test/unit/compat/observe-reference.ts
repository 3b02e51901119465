// Lists what the generated references of a checkout declare.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isRecord, type JsonRecord } from '../../../src/core/basics/json-record.ts';

/** The names in each part: the metrics, the error codes, the cluster file, and each route. */
export type Reference = Readonly<Record<string, readonly string[]>>;

/** The dotted path of every property in the JSON schemas below `node`. */
function propertiesOf(document: JsonRecord, node: unknown): readonly string[] {
  const below = (inner: unknown): readonly string[] => propertiesOf(document, inner);
  if (Array.isArray(node)) return node.flatMap(below);
  if (!isRecord(node)) return [];
  const { $ref, properties = {}, ...rest } = node;
  if (typeof $ref === 'string') {
    const names = $ref.split('/').slice(1);
    return below(names.reduce((parent, name) => parent[name] as JsonRecord, document));
  }
  const own = Object.entries(properties as JsonRecord).flatMap(([name, schema]) => [
    name,
    ...below(schema).map((path) => `${name}.${path}`),
  ]);
  return [...new Set([...own, ...below(Object.values(rest))])];
}

/** Internal routes are not promised, so a release is recorded without them. */
export function observeReference(checkout: string, { withInternal = false } = {}): Reference {
  const read = (path: string): string => readFileSync(join(checkout, path), 'utf8');
  const api = JSON.parse(read('openapi.json')) as { paths: Record<string, Record<string, JsonRecord>> };
  const clusterFile = JSON.parse(read('cluster.schema.json')) as JsonRecord;
  const routes = Object.entries(api.paths).flatMap(([path, methods]) =>
    Object.entries(methods)
      .filter(([, operation]) => withInternal || operation['x-internal'] !== true)
      .flatMap(([method, { requestBody, ...rest }]) => [
        [`the request of ${method.toUpperCase()} ${path}`, propertiesOf(api, requestBody)] as const,
        [`the response of ${method.toUpperCase()} ${path}`, propertiesOf(api, rest)] as const,
      ]),
  );
  return {
    'the metrics': read('docs/reference/metrics.md').match(/(?<=^\| `)\w+/gm) ?? [],
    'the error codes': read('docs/reference/errors.md').match(/(?<=^\| `)KN\d+/gm) ?? [],
    'the cluster file': propertiesOf(clusterFile, clusterFile),
    ...Object.fromEntries(routes.filter(([, names]) => names.length > 0)),
  };
}
