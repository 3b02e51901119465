import type { Feature } from '../feature.ts';

export const restoreFeature: Feature<'restore', undefined> = { name: 'restore', routes: [], start: () => undefined };
