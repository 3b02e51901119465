import { dirname } from 'node:path';
import type { Upstream } from '../../../core/model/local-postgres.ts';
import { serversOf } from '../../../core/topology/upstream.ts';
import type { Login } from '../../../system/libpq-defaults.ts';
import type { PostgresOptions } from '../base/options.ts';
import { ensureDirectory, writeFileIfChanged } from '../../../system/write-file.ts';

/** Writes a password file with one login, for a tool or the WAL receiver. Does nothing if there is no password. */
export async function writePgpass(
  options: Pick<PostgresOptions, 'runAs'>,
  path: string,
  place: Upstream,
  login: Login,
): Promise<void> {
  if (login.password === undefined) return;
  const text = pgpassText(place, login.username, login.password.reveal());
  await ensureDirectory(dirname(path), options.runAs);
  await writeFileIfChanged({ path, mode: 0o600, owner: options.runAs }, text);
}

export function pgpassText(place: Upstream, username: string, password: string): string {
  const line = ({ host, port }: Upstream): string =>
    [host, String(port), '*', username, password].map(escapeField).join(':');
  // libpq looks up its default socket directory as localhost.
  const servers = place.host.startsWith('/') ? [place, { ...place, host: 'localhost' }] : serversOf(place);
  return `${servers.map(line).join('\n')}\n`;
}

function escapeField(value: string): string {
  if (value === '*') return value;
  return value === '' ? '*' : value.replaceAll(/[:\\]/g, String.raw`\$&`);
}
