import { plainSection } from '../settings/declaration.ts';
import { flag } from '../settings/kinds.ts';

export const TABLES_SETTINGS = plainSection({
  analyzes: flag({
    key: 'analyze',
    default: true,
    description:
      "Analyze the tables on a new primary, which lacks autovacuum's counters. The default applies if this section, alerts, backups or checksum passes are configured.",
  }),
})({ key: 'tables', default: {}, description: 'Maintenance of tables.' });
