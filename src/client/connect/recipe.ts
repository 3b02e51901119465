// What to paste into an application. `kornakctl connect`, setup, the dashboard and the manual all print this.
import { CONNECT_ERRORS } from '../../errors/ctl/connect.ts';
import { Refusal } from '../../system/refusal.ts';
import { DRIVER_TITLES, type DriverName, type Recipe } from './choices.ts';
import { ASYNCPG } from './drivers/asyncpg.ts';
import type { Driver } from './drivers/driver.ts';
import { JDBC } from './drivers/jdbc.ts';
import { ACTIVERECORD, DJANGO, PSQL, PSYCOPG, SQLALCHEMY } from './drivers/libpq.ts';
import { NODE_POSTGRES, POSTGRES_JS } from './drivers/node.ts';
import { PGX } from './drivers/pgx.ts';
import type { Endpoints } from './endpoints.ts';
import { localProxyConfig } from './local-proxy.ts';
import { type Target, targetOf, type TargetRequest } from './target.ts';

export const DRIVERS: Readonly<Record<DriverName, Driver>> = {
  psql: PSQL,
  psycopg: PSYCOPG,
  django: DJANGO,
  sqlalchemy: SQLALCHEMY,
  asyncpg: ASYNCPG,
  'node-postgres': NODE_POSTGRES,
  'postgres.js': POSTGRES_JS,
  jdbc: JDBC,
  pgx: PGX,
  activerecord: ACTIVERECORD,
};

export interface RecipeRequest extends TargetRequest {
  readonly driver: DriverName;
}

/** Linux then ends any connection whose data has not been acknowledged for about 6 s. Each further retry doubles that. */
function retriesSysctl(stallSeconds: number): string {
  return `net.ipv4.tcp_retries2=${4 + Math.max(0, Math.ceil(Math.log2(stallSeconds / 6.2)))}`;
}

export const RETRIES_SYSCTL = retriesSysctl(0);

const USE_ONE_ADDRESS = 'Use "kornakctl connect --local-proxy", a load balancer or a virtual IP.';

const NO_PREPARED_STATEMENTS =
  'Named prepared statements need PgBouncer 1.21 or later with max_prepared_statements, and this pool is not known to have that.';

const MODE_NOTES = {
  session: [],
  pooled: [
    'In the pool, SET and session locks reach other clients. Put settings on the role, or use SET LOCAL.',
    'Use the session port for migrations, job queues, LISTEN, dumps, restores and test runners.',
  ],
  'read-only': [
    'A replica may not have your latest commit yet. Read your own writes from the primary.',
    'The primary answers if no replica can. To rule out writes, connect as a read-only user.',
  ],
} as const;

/** Throws Refusal if this driver cannot connect in this way. */
export function recipeFor(endpoints: Endpoints, request: RecipeRequest): Recipe {
  const { driver, mode } = request;
  const { language, limit, text, stillPrepares, misuse } = DRIVERS[driver];
  const target = targetOf(endpoints, request);
  const addresses = limit === 'one-host' ? target.addresses.slice(0, 1) : target.addresses;
  if (addresses.length < target.addresses.length && target.sessionAttributes !== undefined)
    throw new Refusal(CONNECT_ERRORS.driverNeedsProxy({ driver }));
  return {
    driver,
    mode,
    language,
    text: text({ ...target, addresses }),
    ...(request.localProxy === true && { haproxy: localProxyConfig(endpoints, request) }),
    warnings: [
      ...hostListWarnings(driver, target),
      ...(target.caFile === undefined
        ? [
            'No CA is known, so these settings do not require TLS. Name the CA of the servers with "kornakctl connect --ca-file FILE".',
          ]
        : []),
      ...(stillPrepares === undefined || target.prepares ? [] : [`${NO_PREPARED_STATEMENTS} ${stillPrepares}`]),
      ...(misuse === undefined || request.localProxy === true ? [] : [misuse]),
    ],
    notes: [...driverNotes(DRIVERS[driver], target), ...MODE_NOTES[mode]],
  };
}

function hostListWarnings(driver: DriverName, { addresses, stallSeconds }: Target): readonly string[] {
  const { limit } = DRIVERS[driver];
  const title = DRIVER_TITLES[driver];
  if (addresses.length === 1) return [];
  const slow = `Because of pause_tolerance, a connection can wait ${stallSeconds} s for a listed host that is down. ${USE_ONE_ADDRESS}`;
  if (limit === undefined) return stallSeconds === 0 ? [] : [slow];
  return [
    limit === 'one-host'
      ? `${title} takes only one host, so it cannot connect while ${addresses[0]?.host} is down. ${USE_ONE_ADDRESS}`
      : `${title} can wait 15 minutes for a host that has lost power. ${USE_ONE_ADDRESS} ` +
        `Otherwise, set the sysctl ${retriesSysctl(stallSeconds)} on the application's machine. It affects all TCP connections there.`,
  ];
}

function driverNotes({ usage, pooledNote, oldPoolNote, limit }: Driver, target: Target): readonly string[] {
  const { user, caFile, silenceSeconds } = target;
  const copy = caFile === undefined ? '' : `, and a copy of the cluster's CA certificate at ${caFile}`;
  const cut = `The TCP user timeout also ends a large write, such as COPY, that the server does not read for ${silenceSeconds} s. Remove it for restores and bulk loads.`;
  return [
    usage,
    `The application needs the password of ${user} in the variable PGPASSWORD${copy}.`,
    ...(limit === undefined ? [cut] : []),
    ...(target.isPooled ? [pooledNote] : []),
    ...(target.repeatsSet && oldPoolNote !== undefined ? [oldPoolNote] : []),
  ];
}
