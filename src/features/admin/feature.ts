import type { Feature } from '../feature.ts';

export const adminFeature: Feature<'admin', undefined> = { name: 'admin', routes: [], start: () => undefined };
