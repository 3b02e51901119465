import { plainSection } from '../settings/declaration.ts';

export const UPGRADE_SETTINGS = plainSection({})({
  key: 'upgrade',
  default: {},
  description: 'Major upgrades of PostgreSQL.',
});
