// Compares recorded responses of feature routes with the schemas that the routes declare.
import type { z } from 'zod';
import type { FeatureName } from '../../src/config/features/index.ts';
import type { FeatureRequest } from '../../src/core/model/feature-messages.ts';
import { isRecord } from '../../src/core/basics/json-record.ts';
import { matchRoute, TASK_ROUTES } from '../../src/features/host/routes.ts';
import { FEATURES } from '../../src/features/registry.ts';

/** For a route that starts a task, `body` is the finished task. */
export type RecordedResponse = readonly [method: FeatureRequest['method'], path: string, body: unknown];

export async function mismatchesOf(responses: readonly RecordedResponse[]): Promise<readonly string[]> {
  const found = responses.map(async ([method, url, body]) => {
    const [, feature = '', path = ''] = /^(\w+)([^?]*)/.exec(url) ?? [];
    const { routes } = await FEATURES[feature as FeatureName]();
    const { route } = matchRoute([...routes, ...TASK_ROUTES], { feature, method, path, query: {}, body: {} }) ?? {};
    if (route === undefined) return [`${method} ${url}: no such route`];
    const issues = (schema: z.ZodType | undefined, value: unknown) => schema?.safeParse(value).error?.issues ?? [];
    return [...issues(route.response, body), ...issues(route.result, isRecord(body) && body['result'])].map(
      (issue) => `${method} ${url}: ${issue.path.join('.')}: ${issue.message}`,
    );
  });
  return (await Promise.all(found)).flat();
}
