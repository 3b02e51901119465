import type { Feature } from '../feature.ts';

export const dashboardFeature: Feature<'dashboard', undefined> = {
  name: 'dashboard',
  routes: [],
  start: () => undefined,
};
