import type { Upstream } from '../../core/model/local-postgres.ts';
import type { PostgresOptions } from '../options.ts';
import type { SqlPlace } from './sql-connection.ts';

/** This server, as the superuser: where it is and who that is at the moment of use. */
export function localPlace(options: PostgresOptions): SqlPlace {
  const where = (): Upstream => options.served?.where(options) ?? { host: options.localHost, port: options.port };
  return {
    get host() {
      return where().host;
    },
    get port() {
      return where().port;
    },
    database: options.database,
    get login() {
      return options.superuser;
    },
  };
}

/** Another member, where its timelines can be asked for. */
export function replicationPlace(options: PostgresOptions, upstream: Upstream): SqlPlace {
  return { ...upstream, database: options.database, login: options.replication, replication: 'true' };
}
