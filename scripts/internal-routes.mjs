// The routes that only members call on each other. They are no part of the promised interface, and the references say so.
const INTERNAL = [
  'GET /kornak/heartbeat',
  'DELETE /failsafe',
  'GET /kornak/alerts/report',
  'POST /kornak/backup/keep-for-upgrade',
  'POST /kornak/backup/replica/archive',
  'POST /kornak/backup/replica/backup',
  'POST /kornak/backup/replica/certificate',
  'POST /kornak/backup/replica/drill',
  'GET /kornak/cache/buffers',
  'GET /kornak/history/samples',
  'GET /kornak/import/node',
  'GET /kornak/monitor/clock',
  'GET /kornak/monitor/inspection',
  'POST /kornak/restore/archive-wal',
  'GET /kornak/restore/replication',
  'GET /kornak/restore/versions/:major',
  'POST /kornak/routing/hold',
  'DELETE /kornak/routing/hold',
  'GET /kornak/tables/usage',
  'GET /kornak/upgrade/cleanup',
  'POST /kornak/upgrade/member',
  'GET /kornak/upgrade/parts/:name',
];

export function isInternal({ method, path }) {
  return INTERNAL.includes(`${method} ${path}`);
}

/** Adds `x-internal` to those operations of an OpenAPI document. */
export function markInternal(document) {
  for (const route of INTERNAL) {
    const [method, path] = route.split(' ');
    const operation = document.paths[path.replaceAll(/:(\w+)/g, '{$1}')]?.[method.toLowerCase()];
    if (operation === undefined) throw new Error(`scripts/internal-routes.mjs lists ${route}, which does not exist`);
    operation['x-internal'] = true;
  }
  return document;
}
