import { parameterText } from '../../core/settings/parameter-text.ts';
import { isWildcard } from '../values/address.ts';
import type { PostgresqlConfig } from '../local-config.ts';
import type { LocalSchema } from '../settings/schema.ts';

/** Where this machine reaches its own server: the directory of its socket where that is wanted and known, else its TCP host. */
export function localHosts(input: LocalSchema['postgresql']): Pick<PostgresqlConfig, 'localHost' | 'usesSocket'> {
  const usesSocket = input.use_unix_socket === true;
  const directories = parameterText(input.parameters['unix_socket_directories'])?.split(',') ?? [];
  const socket = directories.map((directory) => directory.trim()).find((directory) => directory.startsWith('/'));
  return { localHost: (usesSocket ? socket : undefined) ?? tcpHost(input.listen.addresses), usesSocket };
}

/** The first address that can be reached as localhost, else the first. */
function tcpHost(addresses: readonly string[]): string {
  const isLocal = addresses.some((address) => ['localhost', '127.0.0.1'].includes(address) || isWildcard(address));
  return isLocal ? 'localhost' : (addresses[0] ?? 'localhost');
}
