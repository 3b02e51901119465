import type { Feature } from '../feature.ts';

export const monitorFeature: Feature<'monitor', undefined> = { name: 'monitor', routes: [], start: () => undefined };
