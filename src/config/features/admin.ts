import { plainSection } from '../settings/declaration.ts';

export const ADMIN_SETTINGS = plainSection({})({
  key: 'admin',
  default: {},
  description: 'Tuning, users, passwords and certificates.',
});
