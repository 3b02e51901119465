// Miniflux, a feed reader in Go, on lib/pq. Each request creates a category through its API.
import type { Server } from './application.ts';
import { debianVersion, inDebian } from './debian-system.ts';
import type { Deployment } from './deployment.ts';
import { mustMatch, Service } from './service.ts';

const ADMIN = { CREATE_ADMIN: '1', ADMIN_USERNAME: 'admin', ADMIN_PASSWORD: 'a-password-for-the-lab' };
const HEADERS = { Authorization: `Basic ${btoa(`${ADMIN.ADMIN_USERNAME}:${ADMIN.ADMIN_PASSWORD}`)}` };

export const MINIFLUX: Server = {
  name: 'miniflux',
  // lib/pq prepares a statement and runs it in separate transactions.
  modes: ['session'],
  storedIds: 'SELECT title FROM categories',

  async install(deployment) {
    await migrate(deployment);
    return debianVersion(deployment, 'miniflux');
  },

  migrate,

  async start(deployment, mode) {
    const prefix = await inDebian(deployment);
    const database = await databaseOf(deployment);
    return Service.start(deployment, mode, {
      command: () => [...prefix, 'miniflux'],
      env: (port) => ({ ...database, ...ADMIN, LISTEN_ADDR: `127.0.0.1:${port}` }),
      open: (miniflux) => miniflux.http('/healthcheck'),
      async store(miniflux, title) {
        mustMatch(await miniflux.http('/v1/categories', { json: { title }, headers: HEADERS }), /^\{"id":\d/);
      },
    });
  },
};

/** lib/pq sends options that it does not know to the server, which refuses libpq's keepalives. It accepts the URL for pgx. */
async function databaseOf({ connection }: Deployment): Promise<NodeJS.ProcessEnv> {
  const url = mustMatch(await connection.printed('pgx', 'session'), /"(postgresql:.*)"/);
  // lib/pq requires TLS by default, which a plain server lacks. A cluster's URL overrides the variable.
  return { DATABASE_URL: url, PGSSLMODE: 'disable' };
}

async function migrate(deployment: Deployment): Promise<void> {
  await deployment.run([...(await inDebian(deployment)), 'miniflux', '-migrate'], await databaseOf(deployment));
}
