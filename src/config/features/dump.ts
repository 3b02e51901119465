import { InvalidValue, kind, plainSection } from '../settings/declaration.ts';
import { duration, integer, parseText } from '../settings/kinds.ts';
import { fullPath } from './backup-repository.ts';
import { cronExpression, timeZone } from './schedule-kinds.ts';

const names = kind({ types: ['lines'] }, (value) => {
  if (!Array.isArray(value)) throw new InvalidValue('must be a list of database names');
  return value.map(parseText);
});

export const DUMP_SETTINGS = plainSection({
  path: fullPath({
    key: 'path',
    example: 'path: /mnt/backups/dumps',
    description: 'Directory for dumps, preferably shared by all members. Setting it turns dumps on.',
  }),
  cron: cronExpression({ key: 'schedule', default: '0 2 * * *', description: 'When to take a dump, or off.' }),
  timeZone: timeZone({ key: 'time_zone', default: 'UTC', description: 'Time zone of the schedule.' }),
  retention: integer({
    key: 'retention',
    default: 7,
    min: 1,
    max: 9_999,
    description: 'Number of dumps to keep of each database.',
  }),
  databases: names({
    key: 'databases',
    example: 'databases: [shop]',
    description: 'Databases to dump. The default is all of them, except templates.',
  }),
  timeoutMs: duration({
    key: 'timeout',
    default: 86_400,
    min: 1,
    description: 'Time that taking or restoring a dump may take.',
  }),
})({ key: 'dump', default: {}, description: 'Logical backups with pg_dump.' });
