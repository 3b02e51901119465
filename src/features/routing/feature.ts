import type { Feature } from '../feature.ts';

export const routingFeature: Feature<'routing', undefined> = { name: 'routing', routes: [], start: () => undefined };
