import { plainSection } from '../settings/declaration.ts';

export const DASHBOARD_SETTINGS = plainSection({})({
  key: 'dashboard',
  default: {},
  description: 'The web dashboard.',
});
