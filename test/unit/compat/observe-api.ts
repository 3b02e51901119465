// Reduces what the REST API really answers to the facts that clients depend on.
import { isRecord } from '../../../src/core/basics/json-record.ts';
import { SCENARIOS, withApi } from '../api/scenarios.ts';

export interface ObservedRequest {
  /** Status and media type, by scenario. */
  readonly statuses: Readonly<Record<string, string>>;
  /** JSON fields with their types, or metrics with their types and labels, from all scenarios together. */
  readonly fields: readonly string[];
}

/** Sends each request, written as `METHOD PATH [JSON]`, in every scenario. */
export async function observeApi(requests: readonly string[]): Promise<Record<string, ObservedRequest>> {
  const observed: Record<string, ObservedRequest> = {};
  for (const [scenario, snapshot] of Object.entries(SCENARIOS)) {
    await withApi(snapshot(), async (send) => {
      for (const request of requests) {
        const [method = '', path = '', body] = request.split(' ');
        const { status, mediaType, text } = await send(method, path, body === undefined ? undefined : JSON.parse(body));
        const { statuses = {}, fields = [] } = observed[request] ?? {};
        observed[request] = {
          statuses: { ...statuses, [scenario]: `${status} ${mediaType ?? 'empty'}` },
          fields: [...new Set([...fields, ...fieldsOf(mediaType, text)])].toSorted(),
        };
      }
    });
  }
  return observed;
}

function fieldsOf(mediaType: string | undefined, text: string): readonly string[] {
  if (text === '') return [];
  if (mediaType === 'application/json') return jsonFields(JSON.parse(text), '');
  return mediaType === 'text/plain' ? text.split('\n').flatMap(metricFields) : [];
}

function jsonFields(value: unknown, path: string): readonly string[] {
  if (Array.isArray(value)) return value.flatMap((item) => jsonFields(item, `${path}[]`));
  if (!isRecord(value)) return [`${path}: ${value === null ? 'null' : typeof value}`];
  const entries = Object.entries(value);
  if (entries.length === 0) return [`${path}: object`];
  return entries.flatMap(([key, inner]) => jsonFields(inner, `${path}.${key}`));
}

function metricFields(line: string): readonly string[] {
  if (line.startsWith('# TYPE ')) return [line.slice('# TYPE '.length)];
  const name = /^\w+/.exec(line)?.[0];
  return name === undefined ? [] : [...line.matchAll(/(\w+)="/g)].map(([, label]) => `${name}{${label}}`);
}
