import { plainSection } from '../settings/declaration.ts';

export const BACKUP_SETTINGS = plainSection({})({
  key: 'backup',
  default: {},
  description: 'Physical backups with pgBackRest.',
});
