// The last lines of `kornakctl setup apply`.
import { join } from 'node:path';
import type { Endpoints } from '../client/connect/endpoints.ts';
import { recipeFor } from '../client/connect/recipe.ts';
import { shellQuote } from '../system/shell-quote.ts';
import { userPasswordName } from './credentials/complete-secrets.ts';

export function connectionLines(endpoints: Endpoints, secretsDir: string): readonly string[] {
  const { cluster, proxy, users } = endpoints;
  const { text } = recipeFor(endpoints, { driver: 'psql', mode: 'session', caFile: join(secretsDir, 'ca.crt') });
  const passwordFile = join(secretsDir, users[0] ? userPasswordName(users[0].name) : 'superuser.password');
  return [
    '',
    `Connect to ${cluster} with:`,
    `  ${text}`,
    `The password is in ${shellQuote(passwordFile)}.`,
    'This URL is for psql, pg_dump and other libpq programs. For a restore or a bulk load, remove tcp_user_timeout.',
    'For an application\'s settings, run "kornakctl connect --driver NAME".',
    ...(proxy === undefined
      ? []
      : [
          `Add --pooled for many connections and switchovers without errors (port ${proxy.poolPort}), or --read-only for the replicas (port ${proxy.readPort}).`,
        ]),
    'Run kornakctl as root on any of the nodes. Start with "kornakctl list".',
  ];
}
