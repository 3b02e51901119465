import { plainSection } from '../settings/declaration.ts';

export const ALERTS_SETTINGS = plainSection({})({ key: 'alerts', default: {}, description: 'Notifications.' });
