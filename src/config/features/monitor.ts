import { plainSection } from '../settings/declaration.ts';

export const MONITOR_SETTINGS = plainSection({})({
  key: 'monitor',
  default: {},
  description: 'Statistics, logs and doctor.',
});
