import type { Feature } from '../feature.ts';

export const alertsFeature: Feature<'alerts', undefined> = { name: 'alerts', routes: [], start: () => undefined };
