// Finds the route for a request, and declares the routes that every feature has.
import { TASK } from '../../client/endpoint.ts';
import type { FeatureRequest } from '../../core/model/feature-messages.ts';
import { HOST_ERRORS } from '../../errors/features/host.ts';
import type { FeatureRoute, RouteRequest } from '../feature.ts';
import { ok, refused } from '../reply.ts';
import type { HostedOperations } from './feature-operations.ts';

const getTask: FeatureRoute<HostedOperations>['handle'] = ({ params: { id = '' } }, tasks) => {
  const task = tasks.task(id);
  return task === undefined ? refused(404, HOST_ERRORS.noTask({ id })) : ok(task);
};

export const TASK_ROUTES: readonly FeatureRoute<HostedOperations>[] = [
  {
    method: 'GET',
    path: '/tasks',
    response: TASK.array(),
    doc: 'The recent tasks of this member, newest first.',
    handle: (_, tasks) => ok(tasks.tasks()),
  },
  {
    method: 'GET',
    path: '/tasks/:id',
    response: TASK,
    doc: 'One task, with its progress or its result.',
    handle: getTask,
  },
  {
    method: 'DELETE',
    path: '/tasks/:id',
    response: TASK,
    doc: 'Cancels a running task.',
    handle(request, tasks) {
      tasks.cancel(request.params['id'] ?? '', request.caller ?? 'an unknown user');
      return getTask(request, tasks);
    },
  },
];

export function matchRoute<State>(
  routes: readonly FeatureRoute<State>[],
  request: FeatureRequest,
): { readonly route: FeatureRoute<State>; readonly request: RouteRequest } | undefined {
  const given = segmentsOf(request.path).map(decodeSegment);
  for (const route of routes) {
    const wanted = segmentsOf(route.path);
    if (route.method !== request.method || wanted.length !== given.length) continue;
    if (!wanted.every((part, index) => part.startsWith(':') || part === given[index])) continue;
    const params = wanted.flatMap((part, index) =>
      part.startsWith(':') ? [[part.slice(1), given[index] ?? ''] as const] : [],
    );
    return { route, request: { ...request, params: Object.fromEntries(params) } };
  }
  return undefined;
}

function segmentsOf(path: string): readonly string[] {
  return path.split('/').filter((part) => part !== '');
}

function decodeSegment(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    return segment;
  }
}
