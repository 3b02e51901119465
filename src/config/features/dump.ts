import { plainSection } from '../settings/declaration.ts';

export const DUMP_SETTINGS = plainSection({})({
  key: 'dump',
  default: {},
  description: 'Logical backups with pg_dump.',
});
