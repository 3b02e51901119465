import type { Upstream } from '../../../core/model/local-postgres.ts';
import type { PostgresOptions } from '../base/options.ts';
import type { SqlPlace } from './sql-connection.ts';

/** The superuser connection to the local server. The address and the login are read at each use. */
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

/** A replication connection to another server, for reading its timeline history. */
export function replicationPlace(options: PostgresOptions, upstream: Upstream): SqlPlace {
  return { ...upstream, database: options.database, login: options.replication, replication: 'true' };
}
