import type { Feature } from '../feature.ts';

export const backupFeature: Feature<'backup', undefined> = { name: 'backup', routes: [], start: () => undefined };
