import { plainSection } from '../settings/declaration.ts';

export const RESTORE_SETTINGS = plainSection({})({
  key: 'restore',
  default: {},
  description: 'Point-in-time recovery.',
});
