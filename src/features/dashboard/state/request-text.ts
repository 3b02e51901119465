// Words the audit entries of REST requests for the timeline.

/** The form in which every release has stored them: `METHOD PATH SUMMARY`, and for a response also `: STATUS REPLY`. */
const ENTRY = /^([A-Z]+ \/[^\s:]*) ?(.*?)(?:: (\d{3})(?: (.*))?)?$/;

/** `$1` is a part of the path. The first match counts. */
const REQUESTS = Object.entries({
  '(?:PATCH|PUT) /config': 'change the configuration',
  'POST /kornak/trial': 'validate a configuration',
  'POST /switchover': 'switch over',
  'POST /failover': 'fail over',
  'POST /restart': 'restart PostgreSQL',
  'DELETE /(switchover|restart)': 'cancel the scheduled $1',
  'POST /reload': 'reload the configuration',
  'POST /(sigterm|citus|mpp)': 'run "$1", which Kornak ignores',
  'POST /reinitialize': 'reinitialize',
  'POST /kornak/reinitialize-check': 'check whether it can be reinitialized',
  'POST /kornak/bootstrap': 'initialize the cluster',
  'DELETE /kornak/divergence/.+': 'delete the files kept from a divergence',
  'POST /kornak/backup/(?:backups|replica/backup)': 'take a backup',
  'POST /kornak/backup/(verify|expire)': '$1 backups',
  'POST /kornak/backup/(keep|release)': '$1 a backup',
  'POST /kornak/backup/(?:replica/)?drill': 'run a restore drill',
  'POST /kornak/backup/take-over': 'take over the backup repository',
  'POST /kornak/backup/replica/certificate': 'create a certificate for a backup',
  'POST /kornak/(?:backup/replica/archive|restore/archive-wal)': 'archive WAL',
  'POST /kornak/(restore|upgrade)/(plan|start|resume|undo)': '$2 the $1',
  'DELETE /kornak/restore/inspection': 'delete the inspected copy',
  'POST /kornak/cache/preparation/warming': 'warm its cache before a planned stop',
  'POST /kornak/cache/preparation/checkpoints': 'run checkpoints before a planned stop',
  'POST /kornak/disk/release': 'release its reserve of disk space',
  'POST /kornak/probe/run': 'run the client probe',
  'POST /kornak/dump/dumps': 'take a dump',
  'POST /kornak/dump/restore': 'restore from a dump',
  'POST /kornak/routing/hold': 'pause PgBouncer',
  'DELETE /kornak/routing/hold': 'resume PgBouncer',
  'DELETE /kornak/routing/routers/(.+)': 'forget router $1',
  'POST /kornak/alerts/test': 'send a test notification',
  'POST /kornak/alerts/silences': 'silence an alert',
  'DELETE /kornak/alerts/silences/.+': 'end a silence',
  'POST /kornak/alerts/forget': 'forget a removed member',
  'POST /kornak/monitor/statements': 'set up pg_stat_statements',
  'POST /kornak/monitor/sessions/(.+)/cancel': 'cancel the query of session $1',
  'POST /kornak/monitor/sessions/(.+)/end': 'end session $1',
  'POST /kornak/admin/access': 'plan or apply a change to a user or database',
  'POST /kornak/admin/rotation': 'store new passwords',
  'POST /kornak/admin/rotation/.+/(commit|activate|forget)': '$1 the stored passwords',
  'POST /kornak/admin/certificates': 'replace certificates',
  'DELETE /kornak/([a-z]+)/tasks/(.+)': 'cancel $1 operation $2',
  'POST /kornak/([a-z]+)/(.+)': 'run the $1 step "$2"',
}).map(([route, words]) => ({ pattern: new RegExp(`^${route}$`), words }));

/** By the summary of a change to the configuration. Up to 0.13.0, the value of `pause` was not recorded. */
const PAUSES: ReadonlyMap<string, string> = new Map([
  ['pause=true', 'pause automatic failover'],
  ['pause=false', 'resume automatic failover'],
  ['pause', 'pause or resume automatic failover'],
]);

/** Undefined if the entry has another form, or its route is unknown. */
export function requestText(member: string, entry: string): string | undefined {
  const [, route = '', summary = '', status, reply] = ENTRY.exec(entry) ?? [];
  const known = REQUESTS.find(({ pattern }) => pattern.test(route));
  if (known === undefined) return undefined;
  const settings = route.endsWith(' /config') && summary !== '' ? ` (${summary})` : '';
  const pause = route === 'PATCH /config' ? PAUSES.get(summary) : undefined;
  const request = `a request to ${pause ?? route.replace(known.pattern, known.words) + settings}`;
  return `${member} ${verbOf(status)} ${request}${reply === undefined ? '' : `: ${reply}`}`;
}

function verbOf(status: string | undefined): string {
  if (status === undefined) return 'received';
  if (Number(status) >= 500) return 'could not complete';
  return Number(status) >= 400 ? 'refused' : 'accepted';
}
