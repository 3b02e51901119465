import { plainSection } from '../settings/declaration.ts';

export const ROUTING_SETTINGS = plainSection({})({
  key: 'routing',
  default: {},
  description: 'Updates of HAProxy and PgBouncer.',
});
