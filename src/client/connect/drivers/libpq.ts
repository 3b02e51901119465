// The drivers that use libpq. On the pooled port they never prepare statements, because many of their versions free them with
// DEALLOCATE, which PgBouncer does not translate.
import {
  entriesOf,
  hostOptions,
  libpqOptions,
  NEXT_HOST_SECONDS,
  type Options,
  PAUSE_SECONDS,
  type Target,
  urlOf,
} from '../target.ts';
import { type Driver, lines, literal } from './driver.ts';

export const PSQL: Driver = {
  language: 'text',
  usage:
    'The URL is for psql and other programs that use libpq. Put it in quotes in a shell. Other drivers ignore or refuse its timeouts, so each has its own settings.',
  pooledNote: 'Never give this URL to pg_dump or pg_restore: other clients would get their empty search_path.',
  stillPrepares:
    'A URL cannot turn them off, so a program that uses them, such as Rails or Graphile Worker, fails. Use the settings for its driver, or the session port.',
  misuse:
    "node-postgres and pgJDBC ignore this URL's timeouts and keepalives. When a machine loses power, their idle connections get no error, " +
    'so a LISTEN session stops hearing notifications. Use the settings for those drivers, or "kornakctl connect --local-proxy".',
  text: (target) => urlOf(target, libpqOptions(target)),
};

export const PSYCOPG: Driver = {
  language: 'python',
  usage: 'This needs psycopg 3 and psycopg-pool 3.2 or later.',
  pooledNote: 'Prepared statements are turned off. Cursors with withhold=True fail, and notifies() gets nothing.',
  text: (target) =>
    lines(
      'from psycopg_pool import ConnectionPool\n',
      'pool = ConnectionPool(',
      '    kwargs={',
      ...psycopgArguments(target),
      '    },',
      target.isPooled && `    timeout=${PAUSE_SECONDS},`,
      '    open=True,',
      ')',
    ),
};

export const SQLALCHEMY: Driver = {
  language: 'python',
  usage: 'This needs SQLAlchemy 2 and psycopg 3.',
  pooledNote: 'Prepared statements are turned off. A SET in a "connect" event reaches other clients.',
  text: (target) =>
    lines(
      'from sqlalchemy import create_engine\n',
      'engine = create_engine(',
      '    "postgresql+psycopg://",',
      '    connect_args={',
      ...psycopgArguments(target),
      '    },',
      '    pool_pre_ping=True,',
      target.isPooled && `    pool_timeout=${PAUSE_SECONDS},`,
      ')',
    ),
};

export const DJANGO: Driver = {
  language: 'python',
  usage:
    'Put this in settings.py. It needs Django 4.2 or later. Under ASGI, set CONN_MAX_AGE to 0. The test runner needs the session port, and "createdb: true" for this user in the cluster file.',
  pooledNote: "Server-side cursors are turned off, so .iterator() holds the whole result in the client's memory.",
  text(target) {
    const { host, port } = hostOptions(target);
    const login = { NAME: target.database, USER: target.user, HOST: host, PORT: port };
    return lines(
      'DATABASES = {',
      '    "default": {',
      ...pythonItems({ ENGINE: 'django.db.backends.postgresql', ...login, CONN_MAX_AGE: 600 }, 8),
      '        "CONN_HEALTH_CHECKS": True,',
      target.isPooled && '        "DISABLE_SERVER_SIDE_CURSORS": True,',
      '        "OPTIONS": {',
      ...pythonItems(libpqOptions(target), 12),
      '        },',
      '    }',
      '}',
    );
  },
};

export const ACTIVERECORD: Driver = {
  language: 'yaml',
  usage: 'Put this in config/database.yml, and leave DATABASE_URL unset.',
  pooledNote:
    'Prepared statements and the lock that keeps two migrations apart are turned off. ' +
    'Rails sets intervalstyle = iso_8601 when it connects. Give Rails its own user, and put that setting on the role.',
  text(target) {
    const options = {
      adapter: 'postgresql',
      ...hostOptions(target),
      database: target.database,
      username: target.user,
      ...libpqOptions(target),
      // The gem pg 1.4 gives up at this limit, but tries the next host after tcp_user_timeout. So that must come first.
      connect_timeout: Math.max(target.loginSeconds, 2 * NEXT_HOST_SECONDS, target.stallSeconds + NEXT_HOST_SECONDS),
    };
    const pooled = [`  checkout_timeout: ${PAUSE_SECONDS}`, '  prepared_statements: false', '  advisory_locks: false'];
    return lines(
      'production:',
      ...entriesOf(options).map(([name, value]) => `  ${name}: ${literal(value)}`),
      ...(target.isPooled ? pooled : []),
    );
  },
};

function psycopgArguments(target: Target): readonly (string | false)[] {
  const options = { ...hostOptions(target), dbname: target.database, user: target.user, ...libpqOptions(target) };
  return [...pythonItems(options, 8), target.isPooled && '        "prepare_threshold": None,'];
}

function pythonItems(options: Options, indent: number): readonly string[] {
  return entriesOf(options).map(([name, value]) => `${' '.repeat(indent)}"${name}": ${literal(value)},`);
}
