// Who gets an answer from each route of a cluster with the default settings. test/long/security/strangers.test.ts asks real clusters,
// and test/unit/api/access-table.test.ts fails for a route without a row.

/** `hosts`: like `login`, but without restapi.authentication any account on a member's host is admitted too. */
export type Access = 'anyone' | 'login' | 'hosts';
export type AccessTable = Readonly<Record<string, Access>>;

const AGENT_ROUTES: AccessTable = {
  'GET /': 'anyone',
  'GET /patroni': 'anyone',
  'GET /cluster': 'anyone',
  'GET /history': 'anyone',
  'GET /config': 'anyone',
  'GET /metrics': 'anyone',
  'GET /liveness': 'anyone',
  'GET /readiness': 'anyone',
  'GET /kornak/heartbeat': 'login',
  'GET /failsafe': 'anyone',
  'POST /failsafe': 'login',
  'DELETE /failsafe': 'login',
  'POST /wakeup': 'login',
  'PATCH /config': 'login',
  'PUT /config': 'login',
  'POST /switchover': 'login',
  'POST /failover': 'login',
  'DELETE /switchover': 'login',
  'POST /restart': 'login',
  'DELETE /restart': 'login',
  'POST /reload': 'hosts',
  'POST /reinitialize': 'login',
  'POST /sigterm': 'login',
  'POST /citus': 'login',
  'POST /mpp': 'login',
  'GET /kornak/config': 'login',
  'GET /kornak/source': 'login',
  'GET /kornak/logins': 'login',
  'GET /kornak/cluster-switch': 'login',
  'GET /kornak/recent-log': 'login',
  'POST /kornak/trial': 'login',
  'POST /kornak/bootstrap': 'login',
  'POST /kornak/reinitialize-check': 'login',
  'GET /kornak/divergence': 'anyone',
  'GET /kornak/divergence/:id': 'anyone',
  'DELETE /kornak/divergence/:id': 'login',
  'GET /kornak/recovery': 'anyone',
  'GET /kornak/explain': 'anyone',
};

/** The routes below /kornak/FEATURE. All of them need a login. */
const FEATURE_ROUTES: Readonly<Record<string, string>> = {
  backup: `GET /status, GET /backups, GET /plan, POST /backups, POST /verify, POST /expire, POST /keep,
    POST /release, POST /drill, POST /take-over, POST /keep-for-upgrade, POST /replica/certificate,
    POST /replica/backup, POST /replica/drill, POST /replica/archive`,
  restore: `GET /status, POST /plan, POST /start, POST /resume, POST /undo, DELETE /inspection, GET /replication,
    GET /versions/:major, POST /archive-wal`,
  upgrade: `GET /status, GET /cleanup, POST /plan, POST /start, POST /resume, POST /undo, POST /finish,
    POST /member, GET /parts/:name, POST /source`,
  dump: `GET /status, GET /dumps, POST /dumps, POST /restore, POST /tables, POST /tables/plan`,
  checksums: `GET /status`,
  cache: `GET /, GET /buffers, POST /preparation/:step, GET /preparation/:step`,
  tables: `GET /advice, GET /usage`,
  disk: `POST /release`,
  import: `GET /status, GET /node, POST /plan, POST /start, POST /compare, POST /finish, POST /abort, POST /cleanup`,
  routing: `GET /status, POST /hold, DELETE /hold, POST /reconnect, DELETE /routers/:name`,
  alerts: `GET /status, GET /report, POST /test, POST /silences, DELETE /silences/:id, POST /forget, POST /retry`,
  probe: `GET /status, POST /run`,
  monitor: `GET /status, GET /stats/:view, GET /databases, GET /sessions, POST /sessions/:pid/:action,
    GET /statements, POST /statements, GET /parameters, GET /logs, GET /doctor, GET /sites,
    GET /inspection, GET /unlogged, GET /clock`,
  history: `GET /load, GET /samples, GET /statement, GET /growth`,
  admin: `GET /status, GET /tuning, GET /ports, GET /users, POST /access, POST /rotation,
    POST /rotation/:id/commit, POST /rotation/:id/activate, POST /rotation/:id/forget,
    POST /rest-password, GET /certificates, POST /certificates`,
  dashboard: `GET /status, GET /counters, GET /history, GET /history/day`,
  ':feature': `GET /tasks, GET /tasks/:id, DELETE /tasks/:id`,
};

export const REST_ROUTES: AccessTable = {
  ...AGENT_ROUTES,
  ...Object.fromEntries(
    Object.entries(FEATURE_ROUTES).flatMap(([feature, routes]) =>
      routes.split(/,\s+/).map((route) => [route.replace(' ', ` /kornak/${feature}`), 'login']),
    ),
  ),
};

export const DASHBOARD_ROUTES: AccessTable = {
  // The page and its scripts, which have no data.
  'GET /*': 'anyone',
  'POST /api/login': 'login',
  'POST /api/logout': 'login',
  'POST /api/plan': 'login',
  'POST /api/operations': 'login',
  'GET /api/session': 'login',
  'GET /api/stream': 'login',
  'GET /api/history': 'login',
  'GET /api/history/day': 'login',
  'GET /api/load': 'login',
  'GET /api/samples': 'login',
  'GET /api/growth': 'login',
  'GET /api/advice': 'login',
  'GET /api/config': 'login',
  'GET /api/connect': 'login',
  'GET /api/settings': 'login',
  'GET /api/databases': 'login',
  'GET /api/sessions': 'login',
  'GET /api/stats/:topic{queries|tables|locks}': 'login',
};
