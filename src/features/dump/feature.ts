import type { Feature } from '../feature.ts';

export const dumpFeature: Feature<'dump', undefined> = { name: 'dump', routes: [], start: () => undefined };
